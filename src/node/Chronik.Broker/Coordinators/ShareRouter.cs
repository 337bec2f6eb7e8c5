using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Threads;
using Chronik.Broker.Transport;
using Chronik.Groups;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Coordinators;

/// <summary>
/// To /user/chronik/rpc: pass a request of a share group's coordinator to partitions that the receiver leads. Answered with
/// <see cref="ShareStateResponse"/>.
/// </summary>
/// <param name="Epoch">The coordinator's epoch.</param>
internal sealed record ShareStateRequest(
    string GroupId, ShareOrderKind Kind, int Epoch, IReadOnlyList<ShareStatePartition> Partitions, bool IsNewGroup = false) : IRpcMessage;

/// <summary>A partition in a request. The other fields are those of a <see cref="SharePlace"/>.</summary>
internal sealed record ShareStatePartition(Guid Topic, int Partition, long Offset, long SinceMs);

/// <summary>One result for each partition, after its commit.</summary>
internal sealed record ShareStateResponse(IReadOnlyList<ShareStateResult> Results) : IRpcMessage;

/// <summary>The fields of a <see cref="ShareAnswer"/>.</summary>
internal sealed record ShareStateResult(KafkaError Error, long Start, int Epoch, long Open, ShareTally? Tally = null);

/// <summary>Passes requests of share groups' coordinators to the leaders of partitions, on any node. Thread-safe.</summary>
internal sealed class ShareRouter(NodeContext node, PartitionLocator locator, LocalPartitions partitions, NodeRpcClient rpc)
{
    /// <summary>A replica that hangs or has stopped must not hold back the offsets, which its view has.</summary>
    private static readonly TimeSpan CountTimeout = TimeSpan.FromSeconds(0.5);
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Finds the first record with at least a timestamp, also in the object store.</summary>
    public required Func<Partition, long, Task<TimestampedOffset?>> FindInStore { get; init; }

    /// <summary>Returns one answer for each partition, and never fails.</summary>
    public Task<IReadOnlyList<ShareAnswer>> SendAsync(ShareOrder request, LeaderEpoch coordinatorEpoch) =>
        ShareRetries.SendAsync(request, rest => SendOnceAsync(rest, coordinatorEpoch), node.Time);

    /// <summary>Applies a request in partitions that this node leads.</summary>
    public async Task<ShareStateResponse> ApplyHereAsync(ShareStateRequest request) =>
        new(await Task.WhenAll(request.Partitions.Select(target => ApplyAsync(request, target))).ConfigureAwait(false));

    private async Task<IReadOnlyList<ShareAnswer>> SendOnceAsync(ShareOrder request, LeaderEpoch coordinatorEpoch)
    {
        ShareAnswer[] answers = new ShareAnswer[request.Partitions.Count];
        ILookup<NodeId, int> byLeader =
            Enumerable.Range(0, answers.Length).ToLookup(i => locator.LeaderOf(request.Partitions[i].Partition));
        await Task.WhenAll(byLeader.Select(async leader =>
        {
            int[] indexes = [.. leader];
            IReadOnlyList<ShareStatePartition> requested = [.. indexes.Select(i => ToMessage(request.Partitions[i]))];
            ShareStateRequest message = new(request.GroupId, request.Kind, coordinatorEpoch.Value, requested, request.IsNewGroup);
            ShareStateResponse? answer = leader.Key == node.Self
                ? await ApplyHereAsync(message).ConfigureAwait(false)
                : await rpc.AskAsync(leader.Key, message).ConfigureAwait(false) as ShareStateResponse;
            for (int i = 0; i < indexes.Length; i++)
            {
                ShareStateResult? result = answer?.Results.ElementAtOrDefault(i);
                answers[indexes[i]] = result is null
                    ? new ShareAnswer(ErrorWithoutAnswer(request.Partitions[indexes[i]]))
                    : new ShareAnswer(result.Error, result.Start, result.Epoch, result.Open) { Tally = result.Tally };
            }
        })).ConfigureAwait(false);
        return answers;
    }

    private static ShareStatePartition ToMessage(SharePlace place) =>
        new(place.Partition.Topic.Value, place.Partition.Partition, place.Offset, place.SinceMs);

    private static ShareTally TallyOf(ShareCounts counts) =>
        new(counts.Running, counts.Retrying, counts.Dead, counts.Dropped.Count, counts.Dropped.LastAtMs)
        {
            Blocking = counts.Blocking is { } record ? new BlockingTally(record.Offset.Value, record.Deliveries, record.Waiting) : null,
        };

    private KafkaError ErrorWithoutAnswer(SharePlace place) =>
        !node.Metadata.IsLoaded || node.Metadata.Image.TopicsById.ContainsKey(place.Partition.Topic)
            ? KafkaError.LeaderNotAvailable
            : KafkaError.UnknownTopicOrPartition;

    private async Task<ShareStateResult> ApplyAsync(ShareStateRequest request, ShareStatePartition target)
    {
        if (partitions.Find(new PartitionId(new TopicId(target.Topic), target.Partition)) is not { View.IsLeader: true } partition)
            return new ShareStateResult(KafkaError.NotLeaderOrFollower, Start: -1, Epoch: 0, Open: -1);
        KafkaError error = KafkaError.None;
        if (request.Kind != ShareOrderKind.Describe)
        {
            TaskCompletionSource<KafkaError> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
            KafkaOffset wantedStart = await StartOfAsync(request, target, partition).ConfigureAwait(false);
            CoordinatorOrder order = new(request.GroupId, request.Kind, new LeaderEpoch(request.Epoch), wantedStart, answer.SetResult);
            partition.Share(order with { IsNewGroup = request.IsNewGroup });
            error = await answer.Task.ConfigureAwait(false);
        }

        ShareTally? tally =
            request.Kind == ShareOrderKind.Describe ? await CountAsync(partition, request.GroupId).ConfigureAwait(false) : null;
        PartitionView view = partition.View;
        if (view.Shares.Find(request.GroupId) is not { } state)
            return new ShareStateResult(error, Start: -1, view.Epoch.Value, Open: -1);
        KafkaOffset start = state.Start > view.LogStartOffset ? state.Start : view.LogStartOffset;
        // If the log ends with a jump, consumers may be shown an end before the jump. The hidden offsets, from that end to the high
        // watermark, have no records, so they do not count as unfinished.
        KafkaOffset shownEnd = view.ShownEnd();
        bool startsInHiddenJump = start > shownEnd && start <= view.HighWatermark;
        if (startsInHiddenJump) start = shownEnd;
        long unfinishedRecords = state.CountOpen(view.LogStartOffset, view.HighWatermark) - state.CountOpen(shownEnd, view.HighWatermark);
        return new ShareStateResult(error, start.Value, view.Epoch.Value, unfinishedRecords, tally);
    }

    private async Task<ShareTally?> CountAsync(Partition partition, string group)
    {
        TaskCompletionSource<ShareCounts?> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        partition.Share(new CountShares(group, answer.SetResult));
        try
        {
            return await answer.Task.WaitAsync(CountTimeout, node.Time).ConfigureAwait(false) is { } counts ? TallyOf(counts) : null;
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    /// <summary>The offset at which the group is to begin; unknown for the end of the log.</summary>
    private async Task<KafkaOffset> StartOfAsync(ShareStateRequest request, ShareStatePartition target, Partition partition)
    {
        PartitionView view = partition.View;
        if (target.Offset >= 0) return new KafkaOffset(target.Offset);
        // The group's position may have been lost with the log in a take-over. Beginning at the end would then skip the new jobs.
        if (request is { Kind: ShareOrderKind.Begin, IsNewGroup: false } && view.LostLogEnd().Value > 0) return view.LogStartOffset;
        if (target.SinceMs == SharePlace.Latest) return KafkaOffset.Unknown;
        if (target.SinceMs < 0) return view.LogStartOffset; // SharePlace.Earliest.
        IEnumerable<RemoteRange> onlyStored = view.Remote.Listed.TakeWhile(range => range.First < view.Log.LogStartOffset);
        if (onlyStored.Where(range => range.MaxTimestamp >= target.SinceMs).Take(1).ToList() is not [var first])
            return view.Log.FindByTimestamp(target.SinceMs, view.HighWatermark)?.Offset ?? KafkaOffset.Unknown;
        try
        {
            Task<TimestampedOffset?> search = FindInStore(partition, target.SinceMs);
            search.Abandon();
            return (await search.WaitAsync(SearchTimeout, node.Time).ConfigureAwait(false))?.Offset ?? KafkaOffset.Unknown;
        }
        catch (Exception failure) when (failure is ObjectStoreException or TimeoutException)
        {
            // The group then also gets the object's older records, but skips none.
            return first.First > view.LogStartOffset ? first.First : view.LogStartOffset;
        }
    }
}
