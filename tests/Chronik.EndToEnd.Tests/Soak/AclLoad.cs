using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Model;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>Writes to a topic against an ACL. No leader may accept that, also not just after its start.</summary>
internal sealed class AclLoad(TestCluster cluster) : FeatureLoad(cluster)
{
    private const string Topic = "read-only";

    private int _refused;

    protected override async Task PrepareAsync()
    {
        // The ACL comes first, so that each node that knows the topic also knows the ACL.
        await Cluster.ChangeAsync("acl", "allow", "ANONYMOUS", "--operation", "Read", "--topic", Topic);
        await Cluster.Client.CreateTopicAsync(Topic, 1, 3);
    }

    protected override async Task<bool> StepAsync()
    {
        (KafkaError error, _, _) = await PlainWrite.SendAsync(Cluster.Client, Topic, [1], "reader");
        if (Errors.IsRetriable(error)) return false;
        Assert.Equal(KafkaError.TopicAuthorizationFailed, error);
        _refused++;
        return true;
    }

    protected override async Task<string> CheckAsync()
    {
        Assert.Empty(await TopicTail.ReadAllAsync(Cluster.Brokers, Topic));
        return $"{_refused} writes refused by an ACL";
    }
}
