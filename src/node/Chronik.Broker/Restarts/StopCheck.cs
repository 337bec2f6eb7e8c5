using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Restarts;

/// <summary>Answers "may this node stop?": asks all other nodes whether their replicas have caught up. Thread-safe.</summary>
internal sealed class StopCheck(RestartSetup setup, SyncCheck own)
{
    // The asked node waits for the leaders, and then for its replicas to catch up. The rest is a margin.
    private static readonly TimeSpan AnswerTimeout = SyncCheck.LeaderTimeout + SyncCheck.CatchUpTime + TimeSpan.FromSeconds(2);

    private string WhyMetadataAreBehind =>
        setup.Node.Storage.Failure is null ? "it does not reach a controller" : "its storage has failed; ask another node";

    /// <summary>Null if no broker has the id.</summary>
    public async Task<StopAnswer?> RunAsync(NodeId stopping)
    {
        if (!setup.Node.Metadata.IsLoaded) return Refusal($"node {setup.Node.Self} cannot tell, because it is starting");
        MetadataImage imageWhenAsked = setup.Node.Metadata.Image;
        if (!imageWhenAsked.Brokers.ContainsKey(stopping)) return null;
        Task<SyncDescribed> ownAnswer = own.RunAsync();
        Dictionary<NodeId, Task<SyncDescribed>> asked = [];
        foreach (NodeId node in imageWhenAsked.Brokers.Keys.Where(node => node != stopping).OrderBy(node => node.Value))
            asked[node] = node == setup.Node.Self ? ownAnswer : AskAsync(node);
        Dictionary<NodeId, SyncDescribed> answers = [];
        foreach ((NodeId node, Task<SyncDescribed> answer) in asked) answers[node] = await answer;
        bool isMetadataBehind = (await ownAnswer).Behind.Contains(PartitionId.Metadata);
        if (isMetadataBehind || setup.Partitions.Find(PartitionId.Metadata)?.PublishedView is not { } metadataView)
            return Refusal($"node {setup.Node.Self} cannot tell, because {WhyMetadataAreBehind}");
        foreach (NodeId node in asked.Keys.Where(setup.Nodes.IsStopping)) answers[node] = Unusable("is stopping");
        StopVerdict verdict = new(stopping, answers, new TopicRisks(setup.Node.Metadata.Image, setup.Node.Settings));
        List<StopObstacle> obstacles =
            [.. verdict.FindMetadataObstacles(metadataView), .. verdict.FindTopicObstacles(imageWhenAsked, setup.Node.Metadata.Image)];
        return obstacles.Count == 0
            ? new StopAnswer(true, $"node {stopping} may stop: all partitions work without it", [])
            : Refusal($"{obstacles.Sum(obstacle => obstacle.Partitions)} partition(s) need it") with { Obstacles = obstacles };

        StopAnswer Refusal(string reason) => new(false, $"node {stopping} must not stop now: {reason}", []);
    }

    private static SyncDescribed Unusable(string problem) => new([], []) { Problem = problem };

    private async Task<SyncDescribed> AskAsync(NodeId node)
    {
        if (!setup.Nodes.IsAlive(node)) return Unusable("is down");
        return await setup.AskAsync<SyncDescribed>(node, DescribeSync.Instance, AnswerTimeout) ?? Unusable("does not answer");
    }
}
