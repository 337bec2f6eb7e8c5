using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>The caller's session, and changes of nodes.</summary>
internal static class ClusterApi
{
    public static Task<SessionAnswer> SessionAsync(ApiCall call) => Task.FromResult(new SessionAnswer(
        call.Caller.Client.Principal.Text, call.Api.Node.Id.Value, call.KafkaAddress(), call.OperationsOn(AclResource.Cluster),
        TopicsApi.MayCreate(call), call.Caller.ClientDenialReason));

    /// <param name="drains">False to use the node again.</param>
    public static async Task<Change> DrainAsync(ApiCall call, bool drains)
    {
        call.Require(AclOperation.Alter, AclResource.Cluster);
        NodeId id = new(call.NumberInPath<int>("node"));
        MetadataImage image = call.Metadata;
        if (!image.Brokers.ContainsKey(id))
            throw new ApiException(StatusCodes.Status404NotFound, $"No node has the id {id}.", KafkaError.BrokerIdNotRegistered);
        Change change = drains ? DescribeDrain(call, image, id) : new Change(
            $"Use node {id} again. Moves away from it are cancelled, and it gets replicas and leaders again.",
            call.ClusterCommand("drain", $"{id}", "--cancel"));
        if (call.IsDry) return change;
        ItemResult result = await call.Api.Node.Operator.DrainAsync(id, drains);
        Refusal.ThrowIfError($"node {id}", (short)result.Error, result.Message);
        call.Api.View.InvalidateReport();
        return change;
    }

    private static Change DescribeDrain(ApiCall call, MetadataImage image, NodeId id)
    {
        HashSet<NodeId> others = [.. image.Brokers.Values.Where(other => other.Id != id && other.IsOpen).Select(other => other.Id)];
        if (others.Count == 0)
        {
            throw new ApiException(
                StatusCodes.Status409Conflict, $"No other node is live and in use, so the replicas of node {id} cannot move.",
                KafkaError.PolicyViolation);
        }

        DecisionContext context = new() { Self = call.Api.Node.Id, Settings = call.Api.Node.Settings, NewTopicId = () => TopicId.None };
        Decision decision = MetadataMachine.Decide(image, new DrainBroker(id, IsDraining: true), context);
        MetadataImage drained = decision.Records.Aggregate(image, (before, record) => before.Apply(record));
        PartitionImage[] held = [.. drained.Topics.Values.SelectMany(topic => topic.Partitions).Where(one => one.Target.Contains(id))];
        int stuck = held.Count(partition => others.All(partition.Replicas.Contains));
        List<string> warnings = stuck == 0 ? [] :
            [$"{Words.Count(stuck, "replica")} cannot move until you add a node: all other nodes have these partitions already."];
        if (decision.Results[0].Message is { } note) warnings.Add(note);
        return new Change(
            $"Drain node {id}. Other nodes take over its leaderships and its {Words.Count(held.Length, "replica")}. It gets no new ones, "
            + "and keeps running. Clients follow by themselves.", call.ClusterCommand("drain", $"{id}"))
        {
            Warnings = warnings,
        };
    }
}
