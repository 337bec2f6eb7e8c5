using Chronik.Gateway.Forwarding;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Memory;
using Chronik.Gateway.Network;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Fetch;

/// <summary>Forwards a fetch to the leaders of its partitions, once.</summary>
/// <remarks>
/// Each time that the fetch reads its partitions, it calls <c>Begin</c>, then <c>Read</c> for each partition that another node must serve,
/// then <c>Send</c>. When one leader has all partitions, that leader may wait for records. Otherwise each leader answers at once, so that
/// none delays the others. Records that reach a leader after its answer are left for the client's next fetch.
/// </remarks>
internal sealed class ForwardedFetch(FetchReader reader, FetchOperation operation)
{
    private const int MaxForwardedBytes = 1 << 20; // For each leader, because its whole answer is held in memory.

    private readonly bool _forwards = operation.Services.Settings.Forward && !Forwarder.IsForwarded(operation.Request.ClientId);
    private Dictionary<NodeId, List<int>>? _toForward; // Indexes in Items, by leader, for the current read.
    private LeaderResult?[]? _results; // By index in Items.
    private readonly Lock _lock = new();
    private Task<bool>? _turn; // For the memory of the first answer.
    private long _answerBytes;
    private int _answeredPartitions;

    /// <summary>Partitions without an answer.</summary>
    public int Pending { get; private set; }

    private GatewayServices Services => operation.Services;

    private FetchRequest Body => operation.Body;

    private Request Request => operation.Request;

    private List<FetchItem> Items => operation.Items;

    /// <summary>Starts another read.</summary>
    public void Begin()
    {
        Pending = 0;
        _answeredPartitions = 0;
    }

    /// <summary>
    /// Returns the leader's answer for a partition, and adds it to the reader's totals. Until that answer arrives, returns a pending
    /// result; the first call queues the partition for <c>Send</c>. Null if no other leader can be asked, or if that leader was lost.
    /// </summary>
    public FetchResult? Read(int index, FetchItem item, FetchResponse.PartitionData data, NodeId leader)
    {
        if (!_forwards || !leader.IsSome || leader == Services.Node.Id) return null;
        LeaderResult? result = _results?[index];
        if (result is null)
        {
            _toForward ??= [];
            if (_toForward.TryGetValue(leader, out List<int>? indexes)) indexes.Add(index);
            else _toForward.Add(leader, [index]);
        }

        if (result is null or { IsComplete: false })
        {
            Pending++;
            return new FetchResult(item, data, null, KafkaOffset.Unknown) { IsPending = true };
        }

        if (result.Data is not { } answered) return null;
        if (answered.ErrorCode != 0 || answered.PreferredReadReplica >= 0 || answered.DivergingEpoch.Epoch >= 0) reader.MustAnswer = true;
        _answeredPartitions++;
        reader.HasOtherLeader = true;
        if (answered.Records is { } records) reader.TryCount(records);
        return new FetchResult(item, answered, null, KafkaOffset.Unknown) { Diverges = answered.DivergingEpoch.Epoch >= 0 };
    }

    /// <summary>Sends requests to the leaders that were not asked yet.</summary>
    public void Send()
    {
        if (_answeredPartitions == Items.Count) reader.MustAnswer = true; // All leaders have answered, so waiting brings no more.
        if (_toForward is not { } byLeader) return;
        _toForward = null;
        _results ??= new LeaderResult?[Items.Count];
        TimeSpan left = TimeSpan.FromMilliseconds(Math.Max(0, Body.MaxWaitMs)) - Services.Time.GetElapsedTime(operation.StartedAt);
        if (left > Services.Limits.FollowerFetchWait) left = Services.Limits.FollowerFetchWait;
        bool oneLeaderHasAll = byLeader.Count == 1 && byLeader.First().Value.Count == Items.Count;
        MemoryLease memory = Request.ForwardedMemory;
        foreach ((NodeId leader, List<int> indexes) in byLeader)
        {
            foreach (int index in indexes) _results[index] = new LeaderResult();
            LeaderResult[] results = [.. indexes.Select(index => _results[index]!)];
            TimeSpan wait = oneLeaderHasAll && left > TimeSpan.Zero ? left : TimeSpan.Zero;
            Services.Metrics.CountForwarded(ApiKey.Fetch);
            FetchRequest forwarded = RequestFor(indexes, wait);
            ForwardedCall call = new(forwarded, Request.Version, ExpectsAnswer: true, wait, answer =>
            {
                Complete(results, answer);
                operation.Wake();
            })
            { Reserve = bytes => ReserveAsync(memory, bytes) };
            if (Request.Connection.Forwarder.LinkTo(leader) is { } link) link.Send(call);
            else call.Answered(null);
        }
    }

    // Only the first answer waits. Otherwise first answers could fill the memory, and each wait for its second one. On any thread.
    private async Task<bool> ReserveAsync(MemoryLease memory, int bytes)
    {
        lock (_lock) _turn ??= memory.GrowToAsync(bytes);
        if (!await _turn.ConfigureAwait(false)) return false;
        lock (_lock) memory.Resize(_answerBytes += bytes);
        return true;
    }

    private FetchRequest RequestFor(List<int> indexes, TimeSpan wait)
    {
        int maxBytes = Math.Min(MaxForwardedBytes, Math.Min(Body.MaxBytes, Services.Limits.MaxFetchBytes));
        FetchRequest forwarded = new()
        {
            MaxWaitMs = (int)wait.TotalMilliseconds,
            MinBytes = Math.Min(Body.MinBytes, maxBytes),
            MaxBytes = maxBytes,
            IsolationLevel = Body.IsolationLevel,
            RackId = Body.RackId,
            WantedEnd = (sbyte)reader.WantedEnd,
        };
        foreach (int index in indexes)
        {
            FetchItem item = Items[index];
            List<FetchRequest.FetchTopic> topics = forwarded.Topics;
            if (topics.Count == 0 || topics[^1].TopicId != item.Key.Id.Value || topics[^1].Topic != item.Key.Name)
                topics.Add(new() { Topic = item.Key.Name, TopicId = item.Key.Id.Value });
            topics[^1].Partitions.Add(new()
            {
                Partition = item.Key.Partition,
                FetchOffset = item.Offset.Value,
                PartitionMaxBytes = item.MaxBytes,
                CurrentLeaderEpoch = item.CurrentLeaderEpoch,
                LastFetchedEpoch = item.LastFetchedEpoch,
            });
        }

        return forwarded;
    }

    // The leader answers in the order of the request. An answer of another length counts as no answer.
    private static void Complete(LeaderResult[] results, ForwardedAnswer? answer)
    {
        List<FetchResponse.PartitionData> all = answer?.Response is FetchResponse { ErrorCode: 0 } response
            ? [.. response.Responses.SelectMany(topic => topic.Partitions)] : [];
        bool isAnswered = all.Count == results.Length;
        for (int i = 0; i < results.Length; i++) results[i].Complete(isAnswered ? all[i] : null);
    }

    private sealed class LeaderResult
    {
        private bool _isComplete;

        public bool IsComplete => Volatile.Read(ref _isComplete);

        /// <summary>Null when the leader did not answer, or no longer leads the partition.</summary>
        public FetchResponse.PartitionData? Data { get; private set; }

        public void Complete(FetchResponse.PartitionData? data)
        {
            Data = data is null || PartitionLookup.HintsAtLeader((KafkaError)data.ErrorCode) ? null : data;
            Volatile.Write(ref _isComplete, true);
        }
    }
}
