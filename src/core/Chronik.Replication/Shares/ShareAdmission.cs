using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Decides whether a partition takes a further share group, and logs why not.</summary>
internal sealed class ShareAdmission(GroupContext group)
{
    private readonly RefusalLog _refusals = new(group);

    /// <param name="groups">How many share groups read the partition.</param>
    public KafkaError Admit(CoordinatorOrder request, int groups)
    {
        int maxGroups = group.Node.Limits.PartitionShareGroups;
        MemoryAccount memory = group.Node.ShareMemory;
        if (groups >= maxGroups) return Refuse(KafkaError.GroupMaxSizeReached, $"{maxGroups} read this partition, its limit");
        if (!request.IsNewGroup || memory.Admits(group.Name.Topic, 0)) return KafkaError.None;
        return Refuse(
            KafkaError.PolicyViolation,
            $"those of this node use {memory.Describe(ShareLimits.MemoryKey)}, and new ones are refused from {MemoryAccount.NewPercent} %");

        KafkaError Refuse(KafkaError error, string reason)
        {
            _refusals.Write($"{request.GroupId} and further share groups", reason);
            return error;
        }
    }
}
