using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Controller;

/// <summary>
/// Sends commands to the controller, on any node. Thread-safe. Commands that were refused without any effect are repeated until the
/// timeout. Commands with an unknown result are not repeated, because they may have been carried out.
/// </summary>
internal sealed class CommandRouter(
    NodeId self,
    LocalPartitions partitions,
    PartitionLocator locator,
    NodeRpcClient rpc,
    PublishedMetadata published,
    Task<IActorRef> controller)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1); // Extra time for an answer that is sent just at the timeout.

    /// <summary>The leader of the metadata, or <see cref="NodeId.None"/> when unknown.</summary>
    public NodeId Controller => locator.LeaderOf(PartitionId.Metadata);

    /// <summary>Changes the metadata. Completes when the change is committed, and usually applied on this node, too.</summary>
    /// <exception cref="MetadataAppendException">The command was refused, or its result is unknown.</exception>
    /// <exception cref="TimeoutException">No controller answered in time.</exception>
    public async Task<CommandDone> SubmitAsync(MetadataCommand command, TimeSpan timeout)
    {
        long began = TimeProvider.System.GetTimestamp();
        object answer = await AskUntilAnsweredAsync(left => new Submit(command, left), timeout).ConfigureAwait(false);
        if (answer is CommandRefused refused) throw new MetadataAppendException(refused.Error, refused.Message);
        CommandDone done = (CommandDone)answer;
        await AppliedAsync(done.End, TimeLeft(began, timeout) + Grace).ConfigureAwait(false);
        return done;
    }

    /// <summary>
    /// The controller's answer. Asks again while no node acts as the controller: during an election, and whenever the controller's lease
    /// has run out for a moment.
    /// </summary>
    /// <param name="message">Makes the message from the time that is left.</param>
    /// <exception cref="TimeoutException">No controller answered in time.</exception>
    public async Task<object> AskUntilAnsweredAsync(Func<TimeSpan, IRpcMessage> message, TimeSpan timeout)
    {
        long began = TimeProvider.System.GetTimestamp();
        while (true)
        {
            TimeSpan left = TimeLeft(began, timeout);
            object? answer = await AskControllerAsync(message(left), left).ConfigureAwait(false);
            if (answer is not (null or CommandRefused { Error: KafkaError.NotController })) return answer;
            if (left <= Pause) throw new TimeoutException($"there was no controller for {timeout}");
            await Task.Delay(Pause).ConfigureAwait(false);
        }
    }

    private static TimeSpan TimeLeft(long began, TimeSpan timeout)
    {
        TimeSpan left = timeout - TimeProvider.System.GetElapsedTime(began);
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    /// <summary>Waits for this node to apply the change. A timeout is no error: the change is committed.</summary>
    private async Task AppliedAsync(KafkaOffset end, TimeSpan timeout)
    {
        try
        {
            await published.WaitForAsync(end, timeout).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
        }
    }

    /// <summary>The state of the metadata's group, as its leader sees it; empty when no leader answers.</summary>
    public async Task<QuorumState> DescribeQuorumAsync()
    {
        try
        {
            if (await AskControllerAsync(DescribeMetadataQuorum.Instance, LocalAsk.Timeout).ConfigureAwait(false) is QuorumDescribed known)
                return known.State;
        }
        catch (Exception e) when (e is AskTimeoutException or TimeoutException)
        {
            // The leader was lost.
        }

        return new QuorumState(NodeId.None, LeaderEpoch.Unknown, KafkaOffset.Unknown, [], []);
    }

    /// <summary>The leader of a partition, or <see cref="NodeId.None"/> when unknown.</summary>
    public NodeId LeaderOf(PartitionId partitionId) => locator.LeaderOf(partitionId);

    /// <summary>Another node's answer; null when the node is unreachable or too slow.</summary>
    public async Task<object?> AskNodeAsync(NodeId node, IAdminMessage message, TimeSpan timeout)
    {
        if (!rpc.IsReachable(node)) return null;
        try
        {
            return await rpc.AskUntilTimeoutAsync<object>(node, message, timeout).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    /// <summary>The controller's answer; null without a controller.</summary>
    public async Task<object?> AskControllerAsync(IRpcMessage message, TimeSpan timeout)
    {
        NodeId leader = Controller;
        if (leader == self)
        {
            if (message is DescribeMetadataQuorum)
                return new QuorumDescribed(await partitions.Find(PartitionId.Metadata)!.DescribeQuorumAsync().ConfigureAwait(false));
            IActorRef here = await controller.ConfigureAwait(false);
            return await here.Ask<object>(message, timeout + Grace).ConfigureAwait(false);
        }

        if (!leader.IsSome && partitions.Find(PartitionId.Metadata)?.View.Failure is { } failure)
            return new CommandRefused(KafkaError.KafkaStorageError, failure);
        if (!rpc.IsReachable(leader)) return null;
        object? answer = await rpc.AskUntilLostAsync(leader, message, timeout + Grace).ConfigureAwait(false);
        return answer ?? new CommandRefused(KafkaError.RequestTimedOut, $"controller {leader} was lost before it answered");
    }
}
