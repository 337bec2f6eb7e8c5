using Chronik.Broker.Fitness;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Memory;
using Chronik.Gateway.Network;
using Chronik.Gateway.Sessions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Fetch;

/// <summary>Reads the partitions of a fetch: from local leaders or followers, from other nodes, or from the object store.</summary>
/// <remarks>
/// <c>ReadAll</c> runs again each time that a waiting fetch wakes, and leaves its findings in this class's properties. A view is the state
/// of a partition at one moment. A confirmation is the outcome of a ReadIndex request, which a follower needs before a safe read.
/// </remarks>
internal sealed class FetchReader(FetchOperation operation)
{
    private const short FirstVersionWithRacks = 11; // Older consumers cannot be sent to a follower.
    private const short FirstVersionPastEmptyBatches = 12; // kafkajs and kafka-go use older ones.

    private Confirmation?[]? _confirmations; // By index in Items. Created for the first partition that is not led here.
    private ForwardedFetch? _forwarded;
    private RemoteFetch? _remote;
    private bool _hasFileBuffer;

    /// <summary>Bytes of records that were found.</summary>
    public int Bytes { get; private set; }

    /// <summary>True if the client might be unable to advance past an empty batch.</summary>
    public bool IsOlderClient => Request.Version < FirstVersionPastEmptyBatches;

    public FetchEnd WantedEnd => (FetchEnd)Body.WantedEnd == FetchEnd.Real ? FetchEnd.Real : FetchEnd.Shown;

    /// <summary>True when the client must get an answer now, even if it allows a longer wait.</summary>
    public bool MustAnswer { get; set; }

    /// <summary>True when another node leads one of the partitions.</summary>
    public bool HasOtherLeader { get; set; }

    /// <summary>Partitions whose follower reads are not confirmed yet.</summary>
    public HashSet<FetchKey>? Unconfirmed { get; private set; }

    /// <summary>Reads from other leaders.</summary>
    public ForwardedFetch Forwarded => _forwarded ??= new ForwardedFetch(this, operation);

    private RemoteFetch Remote => _remote ??= new RemoteFetch(this, operation);

    /// <summary>True while other leaders have not answered.</summary>
    public bool IsForwarding => _forwarded is { Pending: > 0 };

    /// <summary>Answer memory for a download that the cache of remote records had no room for.</summary>
    public int DownloadBytes => _remote?.ForcedBytes ?? 0;

    private FetchMemory Memory => operation.Memory;

    private GatewayServices Services => operation.Services;

    private FetchRequest Body => operation.Body;

    private Request Request => operation.Request;

    private List<FetchItem> Items => operation.Items;

    // Kafka's replicas fetch only from leaders, and so do older consumers, which do not know follower reads.
    private bool AllowsFollowerRead =>
        Services.Settings.FollowerReads != FollowerReadPolicy.None && Request.Version >= FirstVersionWithRacks
        && Body.ReplicaId < 0 && Body.ReplicaState.ReplicaId < 0;

    public void ReadAll(List<FetchResult> results, RunningSteps.Step step)
    {
        Memory.Retry();
        Memory.KeptBytes = 0;
        _hasFileBuffer = false;
        Bytes = 0;
        Unconfirmed = null;
        HasOtherLeader = false;
        MustAnswer = Items.Count == 0;
        _forwarded?.Begin();
        for (int i = 0; i < Items.Count; i++)
        {
            results.Add(ReadOrRefuse(i, Items[i]));
            step.Advance();
        }

        _remote?.Finish();
        _forwarded?.Send();
        MustAnswer |= Memory.IsShort && Bytes > 0;
    }

    /// <summary>Takes answer memory for records. If there is none, the fetch gets no further records.</summary>
    public bool TryKeep(int bytes)
    {
        if (!Memory.TryReserve(bytes)) return false;
        Memory.KeptBytes += bytes;
        return true;
    }

    /// <summary>
    /// Adds a partition's batches to <see cref="Bytes"/>. A lone empty batch does not count for older clients: some do not get past it,
    /// and would ask again without a pause.
    /// </summary>
    public bool TryCount(Records records)
    {
        if (records.Length == EmptyBatch.Bytes && IsOlderClient) return false;
        Bytes += records.Length;
        return true;
    }

    // An error in one partition, such as an unreadable file, does not affect the others.
    private FetchResult ReadOrRefuse(int index, FetchItem item)
    {
        FetchResponse.PartitionData data = new()
        {
            PartitionIndex = item.Key.Partition,
            HighWatermark = KafkaOffset.Unknown.Value,
            Records = Records.Empty,
            AbortedTransactions = Body.IsolationLevel == FetchOperation.ReadCommitted ? [] : null,
        };
        try
        {
            return Read(index, item, data);
        }
        catch (Exception e)
        {
            Log.HandlerFailed(Services.Log, e, ApiKey.Fetch, Request.Version);
            Services.Metrics.CountError("handler");
            return Refuse(index, item, data, e is IOException ? KafkaError.KafkaStorageError : KafkaError.UnknownServerError);
        }
    }

    private FetchResult Read(int index, FetchItem item, FetchResponse.PartitionData data)
    {
        if (operation.IsDenied(index)) return Refuse(index, item, data, KafkaError.TopicAuthorizationFailed);
        (Partition? partition, KafkaError error) = Request.Version >= FetchOperation.FirstVersionWithTopicIds
            ? Services.Node.FindLocalPartition(item.Key.Id, item.Key.Partition)
            : Services.Node.FindLocalPartition(item.Key.Name, item.Key.Partition);
        if (partition is null) return Refuse(index, item, data, error);
        bool? isConfirmed = IsConfirmed(index, partition); // Before reading the view, so that the view includes the confirmed records.
        PartitionView view = partition.View;
        error = AllowsFollowerRead ? view.CheckEpoch(item.CurrentLeaderEpoch) : view.CheckLeader(item.CurrentLeaderEpoch);
        if (error != KafkaError.None) return Refuse(index, item, data, error);
        if (view.IsLeader)
        {
            NodeId preferred = PreferredReplica(item, partition, view);
            if (preferred.IsSome) return RedirectTo(preferred, item, data, partition, view);
        }
        else
        {
            if (!IsFitToFollow(item, view)) return Refuse(index, item, data, KafkaError.NotLeaderOrFollower);
            HasOtherLeader = true;
            if (Services.Settings.FollowerReads == FollowerReadPolicy.Safe && isConfirmed != true)
                return RequestConfirmation(index, item, data, partition, isConfirmed);
        }

        SetOffsets(item, view, data);
        bool canCompareEpochs = (view.IsLeader || item.Offset <= view.HighWatermark) && item.LastFetchedEpoch >= 0;
        bool diverges = canCompareEpochs && Diverges(item, partition, view, data, out error);
        KafkaOffset from = view.SkipLostLog(item.Offset);
        if (error == KafkaError.None && !diverges) error = CheckRange(from, view);
        if (error != KafkaError.None) return Refuse(index, item, data, error);
        if (diverges) MustAnswer = true;
        else ReadRecords(index, from, partition, view, data);
        return new FetchResult(item, data, partition, view.HighWatermark)
        {
            Diverges = diverges,
            FollowerPolicy = view.IsLeader ? null : Services.Settings.FollowerReads,
        };
    }

    // The policy unsafe exists for readers that cannot reach the leader either. They get the records that this node has.
    private bool IsFitToFollow(FetchItem item, PartitionView view)
    {
        FitnessReport fitness = Services.Node.Fitness;
        if (fitness.IsFit) return true;
        bool lacksLeader = fitness.Reason == UnfitReason.CutOff || !view.Leader.IsSome;
        return lacksLeader && Services.Settings.FollowerReads == FollowerReadPolicy.Unsafe && item.Offset < view.LastStableOffset;
    }

    // After a recovery, a log can end with a jump: offsets without records, from ShownEnd to the high watermark. A consumer before the jump
    // is told that the partition ends at ShownEnd. A consumer inside the jump is told that it ends at the consumer's own offset, because
    // clients report the end only if those two offsets are equal.
    private void SetOffsets(FetchItem item, PartitionView view, FetchResponse.PartitionData data)
    {
        long consumerOffset = WantedEnd == FetchEnd.Real ? long.MaxValue : item.Offset.Value; // MaxValue is clamped to the real ends.
        data.HighWatermark = Math.Clamp(consumerOffset, view.ShownEnd().Value, view.HighWatermark.Value);
        data.LastStableOffset = Math.Clamp(consumerOffset, view.ShownStableEnd().Value, view.LastStableOffset.Value);
        data.LogStartOffset = view.LogStartOffset.Value;
    }

    // An offset beyond this follower's log may exist on the leader. OFFSET_NOT_AVAILABLE makes the client ask again instead of resetting
    // its position. The same is true for old records on a replica that is being restored and does not know yet what the object store has.
    private static KafkaError CheckRange(KafkaOffset offset, PartitionView view)
    {
        if (offset >= view.LogStartOffset && offset <= view.LogEndOffset) return KafkaError.None;
        // The source of an unfinished copy may have the offset already, so the fetch waits as at the log's end.
        if (offset > view.LogEndOffset && view.Config.ImportSource is not null) return KafkaError.None;
        bool isDeleted = offset < view.LogStartOffset && !view.Config.IsRemote;
        return view.IsLeader || isDeleted ? KafkaError.OffsetOutOfRange : KafkaError.OffsetNotAvailable;
    }

    // KIP-595: the client sends the epoch of its last record. If that epoch ended earlier in this log, the logs have diverged.
    private static bool Diverges(
        FetchItem item, Partition partition, PartitionView view, FetchResponse.PartitionData data, out KafkaError error)
    {
        (LeaderEpoch epoch, KafkaOffset end) = partition.EpochEnds.Find(view, new LeaderEpoch(item.LastFetchedEpoch), item.Offset);
        error = epoch == LeaderEpoch.Unknown ? KafkaError.OffsetOutOfRange : KafkaError.None;
        if (error != KafkaError.None || (epoch.Value >= item.LastFetchedEpoch && end >= item.Offset)) return false;
        data.DivergingEpoch = new() { Epoch = epoch.Value, EndOffset = end.Value };
        return true;
    }

    // The first partition with records returns at least one whole batch, even above the limits, so that the client makes progress.
    private void ReadRecords(int index, KafkaOffset from, Partition partition, PartitionView view, FetchResponse.PartitionData data)
    {
        KafkaOffset limit = new(Body.IsolationLevel == FetchOperation.ReadCommitted ? data.LastStableOffset : data.HighWatermark);
        bool isFirst = Bytes == 0;
        int room = Math.Max(0, Math.Min(Items[index].MaxBytes, Math.Min(Body.MaxBytes, Services.Limits.MaxFetchBytes) - Bytes));
        if (from >= limit || (room == 0 && !isFirst) || Memory.IsShort) return;
        try
        {
            FileRecords? records = view.Log.Read(from, limit, room, atLeastOneBatch: isFirst);
            while (records is null)
            {
                // Only the object store has records before the local log. Remote.Read puts them into data when they have arrived.
                // It returns an offset only if the read must continue there.
                if (from >= view.Log.LogStartOffset) return;
                if (Remote.Read(index, from, limit, partition, room, data) is not { } next) return;
                from = next;
                records = view.Log.Read(from, limit, room, atLeastOneBatch: isFirst);
            }

            if (Body.IsolationLevel == FetchOperation.ReadCommitted && MayHaveLostMarkers(view))
            {
                PartitionView newer = partition.View;
                if (!ReferenceEquals(newer.Transactions, view.Transactions))
                {
                    records.Dispose();
                    SetOffsets(Items[index], newer, data);
                    ReadRecords(index, from, partition, newer, data);
                    return;
                }
            }

            if (!TryKeep(records))
            {
                records.Dispose();
                return;
            }

            data.Records = new SegmentRecords(records);
            if (Body.IsolationLevel == FetchOperation.ReadCommitted) AddAborted(from, limit, records, view, data);
            if (TryCount(records)) MustAnswer |= records.HasMore; // More records do not fit, so do not wait for them.
        }
        catch (StorageException damage) when (damage.IsDamage)
        {
            partition.ReportDamage(damage.Message); // Other replicas have these records.
            throw;
        }
    }

    // Records stay in their files, and share one buffer of the sender. Only a storage without real files copies them.
    private bool TryKeep(FileRecords records)
    {
        if (records.Length == 0) return true;
        if (records.Handle is null) return TryKeep(records.Length);
        return _hasFileBuffer = _hasFileBuffer || TryKeep(ResponseSender.BufferBytes);
    }

    // Compaction may have removed markers since the view was made. A reader that is told of an aborted transaction without a marker would
    // also skip later records of its producer.
    private static bool MayHaveLostMarkers(PartitionView view) =>
        view.Transactions.Aborted is [var first, ..] && first.LastOffset < view.Log.Cleaning.TombstonesTo;

    // The aborted transactions must come from the same view as the batches. The next fetch reports those after these batches.
    private static void AddAborted(
        KafkaOffset from, KafkaOffset limit, FileRecords records, PartitionView view, FetchResponse.PartitionData data)
    {
        if (!view.Transactions.AbortedBetween(from, limit).Any()) return;
        KafkaOffset end = records.FindEnd();
        foreach (AbortedTransaction aborted in view.Transactions.AbortedBetween(from, end == KafkaOffset.Unknown ? limit : end))
            data.AbortedTransactions!.Add(new() { ProducerId = aborted.ProducerId, FirstOffset = aborted.FirstOffset.Value });
    }

    // Null if no confirmation was requested for this replica, or if it is not answered yet. False if it was refused.
    private bool? IsConfirmed(int index, Partition partition) =>
        _confirmations?[index] is { } confirmation && ReferenceEquals(confirmation.Partition, partition) ? confirmation.IsCurrent : null;

    // A result without records and offsets, because the local high watermark may be outdated. Requests the confirmation, once. If it was
    // refused, the client is sent to the leader.
    private FetchResult RequestConfirmation(
        int index, FetchItem item, FetchResponse.PartitionData data, Partition partition, bool? isConfirmed)
    {
        if (isConfirmed == false) return Refuse(index, item, data, KafkaError.NotLeaderOrFollower);
        _confirmations ??= new Confirmation?[Items.Count];
        if (_confirmations[index] is not { } asked || !ReferenceEquals(asked.Partition, partition))
        {
            _confirmations[index] = new Confirmation(operation, partition);
            partition.ConfirmRead(_confirmations[index]!);
        }

        (Unconfirmed ??= []).Add(item.Key);
        data.ErrorCode = (short)KafkaError.OffsetNotAvailable; // For a response that cannot leave the partition out.
        return new FetchResult(item, data, null, KafkaOffset.Unknown) { IsPending = true };
    }

    // KIP-392: sends a consumer to a replica in its own rack or data centre, if that replica is in sync, can serve
    // reads, and has the offset.
    private NodeId PreferredReplica(FetchItem item, Partition partition, PartitionView view)
    {
        string rack = Body.RackId;
        if (!AllowsFollowerRead || rack.Length == 0) return NodeId.None;
        if (rack == Services.Settings.Rack || rack == Services.Settings.DataCenter) return NodeId.None;
        NodeId best = NodeId.None;
        KafkaOffset bestEnd = KafkaOffset.Unknown;
        foreach (NodeId replica in view.Isr.Concat(Services.Node.Metadata.Standbys))
        {
            if (replica == Services.Node.Id || !Services.Node.CanServeReads(replica)) continue;
            if (!Services.Node.Metadata.Brokers.TryGetValue(replica, out BrokerImage? broker)) continue;
            if (!broker.IsIn(rack) || broker.EndpointOf(Request.Connection.Listener.Name) is null) continue;
            KafkaOffset end = partition.EndOf(replica);
            if (end < item.Offset || (best.IsSome && end <= bestEnd)) continue;
            best = replica;
            bestEnd = end;
        }

        return item.Offset >= view.LogStartOffset ? best : NodeId.None;
    }

    private FetchResult RedirectTo(
        NodeId replica, FetchItem item, FetchResponse.PartitionData data, Partition partition, PartitionView view)
    {
        MustAnswer = true;
        SetOffsets(item, view, data);
        data.PreferredReadReplica = replica.Value;
        return new FetchResult(item, data, partition, view.HighWatermark);
    }

    // Answers a partition with an error. But if the error is only that another node leads, first tries to forward the read to that node.
    private FetchResult Refuse(int index, FetchItem item, FetchResponse.PartitionData data, KafkaError error)
    {
        PartitionLocation? location = PartitionLookup.HintsAtLeader(error) ? Locate(item.Key) : null;
        if (error == KafkaError.NotLeaderOrFollower && location is not null
            && Forwarded.Read(index, item, data, location.Leader) is { } forwarded) return forwarded;
        MustAnswer = true;
        data.ErrorCode = (short)error;
        FetchResult result = new(item, data, null, KafkaOffset.Unknown);
        if (location is null || Request.Connection.Brokers.Find(location.Leader) is not { } broker) return result;
        data.CurrentLeader = new() { LeaderId = broker.Id.Value, LeaderEpoch = location.Epoch.Value };
        return result with { Leader = broker };
    }

    private PartitionLocation? Locate(FetchKey key) => Request.Version >= FetchOperation.FirstVersionWithTopicIds
        ? Services.Node.Locate(key.Id, key.Partition)
        : Services.Node.Locate(key.Name, key.Partition);

    private sealed class Confirmation(FetchOperation operation, Partition partition) : IReadSink
    {
        private const int Unanswered = 0;
        private const int Granted = 1;
        private const int Refused = 2;

        private int _state;

        public Partition Partition => partition;

        /// <summary>Null while the leader has not answered.</summary>
        public bool? IsCurrent => Volatile.Read(ref _state) switch { Granted => true, Refused => false, _ => null };

        public void Confirmed(bool isCurrent)
        {
            Interlocked.CompareExchange(ref _state, isCurrent ? Granted : Refused, Unanswered);
            operation.Wake();
        }
    }
}
