using System.Runtime.InteropServices;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// The result of the committed entries: the log of batches, the epochs, and the idempotent producers. Epochs and producers describe exactly
/// the batches of the log; on a leader, the producers also know the batches in flight.
/// </summary>
/// <remarks>
/// <see cref="AppliedNext"/> &lt;= Log.NextOffset; the batches in between came with an incomplete snapshot. The records from
/// <see cref="LogStartOffset"/> to Log.LogStartOffset are only in the object store.
/// </remarks>
internal sealed class StateMachine(
    ReplicaOptions options, ReplicaServices node, PartitionLog log, EpochHistory epochs, ProducerStates producers, StateParts parts,
    KafkaOffset appliedNext)
{
    private const int ApplyBytes = 1 << 20; // Bytes read back from the WAL at a time, when a restart applies its entries.
    private const int ReadBackMax = 256; // Even the smallest entry takes a buffer of 4 KiB.

    private readonly List<BufferSlice> _batchesToAppend = [];
    private readonly List<BufferSlice> _readBack = []; // Payloads that were read from the WAL, and must be released.
    private KafkaOffset _meteredTo; // Keeps the metrics from counting an entry twice when it is applied again.
    private int _producersCounted;
    private long _producerBytesCounted;
    private int _abortsCounted;
    private long _shareBytesCounted;
    private TopicConfig _config = options.Config;

    /// <summary>Called when an entry has advanced the log's start, with its index and the deleted records and bytes.</summary>
    public Action<LogIndex, long, long> LogStartAdvanced { get; set; } = (_, _, _) => { };

    public PartitionLog Log { get; } = log;

    public PartitionTraffic Traffic { get; } = new();

    public EpochHistory Epochs { get; private set; } = epochs;

    public ProducerStates Producers { get; } = producers;

    public StateParts Parts { get; private set; } = parts;

    public RemoteLog Remote { get => Parts.Remote; private set => Parts = Parts with { Remote = value }; }

    public ShareStates Shares { get => Parts.Shares; private set => Parts = Parts with { Shares = value }; }

    public DeliveryStates Deliveries { get => Parts.Deliveries; private set => Parts = Parts with { Deliveries = value }; }

    /// <summary>Null for a topic without key.index. It has a file of its own, and may lag behind the log.</summary>
    public KeyIndex? Keys { get; set; }

    /// <summary>Null without key.index.header.</summary>
    public KeyIndex? HeaderValues { get; set; }

    /// <summary>Where the partition begins. Records before the start of <see cref="Log"/> are only in the object store.</summary>
    public KafkaOffset LogStartOffset => Remote.LogStart == KafkaOffset.Unknown ? Log.LogStartOffset : Remote.LogStart;

    /// <summary>True while the partition lacks records that it must restore from an object store.</summary>
    public bool IsRestoring => options.Group.Partition < _config.RestoredPartitions && !Remote.IsRestored;

    public KafkaOffset AppliedNext { get; private set; } = appliedNext;

    /// <summary>True if the log has batches of an incomplete snapshot, ahead of the applied entries.</summary>
    public bool IsAhead => Log.NextOffset != AppliedNext;

    /// <summary>Why committed entries wait: no disk space, no file handles, or the checkpoint of a snapshot. Null if none waits.</summary>
    public string? Shortage { get; set; }

    public bool HasShortage => Shortage is not null;

    public void Configure(TopicConfig config)
    {
        _config = config;
        Log.Options = LogOptionsOf(config, options);
    }

    public static LogOptions LogOptionsOf(TopicConfig config, ReplicaOptions options) =>
        options.Log with
        {
            SegmentBytes = config.SegmentBytes,
            // Only closed segments are compacted.
            SegmentMs = config.IsCompacted ? Math.Min(config.SegmentMs, config.MaxCompactionLagMs) : config.SegmentMs,
            // These logs are cut by their size, not by age. A quiet one would collect a tiny segment each week, for years.
            AgesFromBytes = config.IsInternal || options.Group == PartitionId.Metadata ? 1 << 20 : 0,
            // A jump begins a new segment, except in a compacted log. There, compaction could then remove the last record before the jump,
            // which would lower the end that consumers see.
            RollsAtJump = !config.IsCompacted,
            // The source's compaction leaves few records from many years. By their times, each would get a segment of its own.
            RollsByClock = config is { ImportSource: not null, IsCompacted: true },
            ExpiresAfterMs = config is { IsDeleted: true, RetentionMs: >= 0 } ? config.RetentionMs : null,
        };

    /// <summary>False if disk space or file handles have run out: the rest stays in the WAL, and must be applied again.</summary>
    /// <param name="leadership">Tells which entries this leader appended itself: only those are counted.</param>
    public bool TryApply(IReadOnlyList<LogEntry> committed, Leadership leadership)
    {
        try
        {
            Apply(committed, leadership);
            return true;
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            Shortage = shortage.Message;
            _batchesToAppend.Clear(); // These batches come again.
            // Deletions among the later entries are applied at once: the earlier entries may need the space that they free.
            foreach (LogEntry entry in committed)
                if (entry.Kind == EntryKind.LogStart) AdvanceLogStart(entry);
            ReleaseReadBack();
            return false;
        }
    }

    private void Apply(IReadOnlyList<LogEntry> committed, Leadership leadership)
    {
        int bytes = 0;
        KafkaOffset end = Log.NextOffset;
        for (int i = 0; i < committed.Count; i++)
        {
            LogEntry entry = committed[i];
            // With the planted fault, only the leader deletes records.
            if (entry.Kind == EntryKind.LogStart && (leadership.IsServing || options.PlantedFault != ReplicaFault.SkipLogStart))
                AdvanceLogStart(entry);
            if (entry.Kind == EntryKind.Remote) ChangeRemote(entry);
            if (entry.Kind is EntryKind.Share or EntryKind.Move) ChangeDeliveries(entry);
            if (entry.Kind == EntryKind.Batch && entry.NextOffset <= Log.LogStartOffset) ObserveDeleted(entry);
            if (entry.Kind != EntryKind.Batch || entry.NextOffset <= Log.NextOffset) continue; // A snapshot has already brought it.
            BufferSlice payload = PayloadOf(entry);
            _batchesToAppend.Add(payload);
            bytes += payload.Length;

            // Entries of earlier leaders were counted by them, or by this node before its restart.
            if (entry.Term == leadership.Term && entry.NextOffset > _meteredTo)
            {
                long records = entry.NextOffset.Value - end.Value;
                node.Meters.Committed(payload.Length, records);
                Traffic.CountCommitted(payload.Length, records);
            }

            if (entry.NextOffset > _meteredTo) _meteredTo = entry.NextOffset;
            end = entry.NextOffset;
            if (bytes < ApplyBytes && _readBack.Count < ReadBackMax) continue;
            AppendToLog();
            bytes = 0;
        }

        AppendToLog();
        Shortage = null;
        AppliedNext = committed[^1].NextOffset;
        Invariant.Require(Log.NextOffset >= AppliedNext);
        UpdateAccounts();
    }

    /// <summary>Appends committed batches of a snapshot, ahead of the entries that they belong to.</summary>
    public void AppendAhead(List<BufferSlice> batches)
    {
        _batchesToAppend.AddRange(batches);
        AppendToLog(isFarBehind: true);
        UpdateAccounts();
    }

    /// <summary>Appends the collected batches, and updates the epochs and producers for those that were written.</summary>
    private void AppendToLog(bool isFarBehind = false)
    {
        try
        {
            if (_batchesToAppend.Count > 0) Log.Append(CollectionsMarshal.AsSpan(_batchesToAppend), isFarBehind);
        }
        finally
        {
            EpochHistory epochs = Epochs;
            foreach (BufferSlice payload in _batchesToAppend)
            {
                RecordBatchView batch = new(payload.Span);
                if (batch.NextOffset > Log.NextOffset) break; // Not appended: it comes again.
                Observe(batch, Producers, ref epochs);
            }

            Epochs = epochs;
            _batchesToAppend.Clear();
            ReleaseReadBack();
        }
    }

    /// <summary>The payload of an entry. If a restart found the entry in the WAL, the payload is read from there.</summary>
    private BufferSlice PayloadOf(in LogEntry entry)
    {
        if (entry.Payload.Buffer is not null) return entry.Payload;
        BufferSlice payload = node.Storage.Wal.Read(options.Group, entry.Index);
        _readBack.Add(payload);
        return payload;
    }

    /// <summary>
    /// Applies a change of a share group, or of a delivery (<c>EntryKind.Move</c>). After a restart there may be very many of these
    /// entries, so a buffer that <c>PayloadOf</c> adds to <c>_readBack</c> is released at once.
    /// </summary>
    private void ChangeDeliveries(in LogEntry entry)
    {
        int before = _readBack.Count;
        if (entry.Kind == EntryKind.Share) Shares = Shares.With(ShareChange.Read(PayloadOf(entry).Span));
        else Apply(DeliveryChange.Read(PayloadOf(entry).Span));
        if (_readBack.Count == before) return;
        _readBack[before].Release();
        _readBack.RemoveAt(before);
    }

    private void Apply(DeliveryChange change)
    {
        Deliveries = Deliveries.With(change);
        if (change.Finished.Count == 0) return;
        Shares = Shares.With(new ShareChange(ShareChangeKind.Update, change.Source) { Ranges = change.Finished });
    }

    /// <summary>An incomplete snapshot has advanced the log's start past this batch. Its epoch and its producer still count.</summary>
    private void ObserveDeleted(in LogEntry entry)
    {
        AppendToLog();
        LogEntry read = entry;
        if (entry.Payload.Buffer is null)
        {
            // The checkpoint of a complete snapshot may have released the entry just now.
            if (!node.Storage.Wal.TryReadEntry(options.Group, entry.Index, out read)) return;
            _readBack.Add(read.Payload);
        }

        RecordBatchView batch = new(read.Payload.Span);
        Epochs = Epochs.WithEarlier(batch.LeaderEpoch, batch.BaseOffset).From(LogStartOffset);
        ProducerBatch producer = ProducerOf(batch);
        if (producer.IsIdempotent) Producers.ApplyDeleted(producer, batch.BaseOffset, batch.NextOffset);
        ReleaseReadBack();
    }

    /// <summary>Deletes the records before the offset that an entry names. Every replica does this.</summary>
    private void AdvanceLogStart(in LogEntry entry)
    {
        AppendToLog();
        AdvanceLogStart(entry.Index, LogStartEntry.Read(PayloadOf(entry).Span));
    }

    /// <summary>Frees space before the leader's entry arrives. With records in the object store, only entries may delete.</summary>
    public void DeleteAhead(KafkaOffset start)
    {
        if (Remote.IsEmpty) AdvanceLogStart(LogIndex.Zero, start);
    }

    private void AdvanceLogStart(LogIndex index, KafkaOffset start)
    {
        if (start > Log.NextOffset) start = Log.NextOffset;
        if (start <= LogStartOffset) return;
        long records = start.Value - LogStartOffset.Value;
        long bytesBefore = Log.SizeBytes;
        Log.DeleteBefore(start);
        Epochs = Epochs.From(start);
        ForgetAborted();
        Remote = Remote.From(start);
        LogStartAdvanced(index, records, bytesBefore - Log.SizeBytes);
    }

    /// <summary>Applies a change in the object store. A restored log begins where the old one did.</summary>
    private void ChangeRemote(in LogEntry entry)
    {
        AppendToLog();
        RemoteLogChange change = RemoteLogChange.Read(PayloadOf(entry).Span);
        if (change.ExpectedEnd != Remote.End) return;
        if (change.CompletesRestore && !Remote.IsRestored) AdvanceLogStart(entry.Index, change.AddedStart);
        // An incomplete snapshot may have advanced this log's start past records that the store keeps.
        bool changeNamesLogStart = Remote.IsEmpty && change.MayBeFirst && change.LocalStart != KafkaOffset.Unknown;
        Remote = Remote.With(change).From(changeNamesLogStart ? change.LocalStart : LogStartOffset);
        // Records that were only in the store are gone with their ranges.
        if (change.Forgets) AdvanceLogStart(entry.Index, Log.LogStartOffset);
        if (change.LocalStart > Log.LogStartOffset && IsStored(change)) DropStored(entry.Index, change.LocalStart);
    }

    /// <summary>
    /// True if the object store has all local records before the change's local start. The leader checked this when it proposed the
    /// change, but an earlier entry may have dropped the list of ranges since.
    /// </summary>
    private bool IsStored(RemoteLogChange change) => change.PassesGaps
        ? Remote.Listed is [.., var last] && last.Next >= change.LocalStart
        : Remote.CoveredFrom(Log.LogStartOffset) >= change.LocalStart;

    /// <summary>Deletes the local records before an offset, because the object store has them.</summary>
    private void DropStored(LogIndex index, KafkaOffset before)
    {
        Invariant.Require(before <= Remote.End);
        // The partition loses 0 records and 0 bytes. The call publishes a view before the deletion, so that readers who miss records here
        // look for them in the object store.
        LogStartAdvanced(index, 0, 0);
        Log.DeleteBefore(before);
        ForgetAborted();
    }

    /// <summary>
    /// Forgets aborted transactions that have no records left in the log. A compacted log may lack their markers, too: readers that knew
    /// such a transaction would skip later records of its producer.
    /// </summary>
    public void ForgetAborted()
    {
        KafkaOffset before = Log.Cleaning.ChangedTo;
        Producers.ForgetAborted(before > Log.LogStartOffset ? before : Log.LogStartOffset);
    }

    private void Observe(in RecordBatchView batch, ProducerStates producers, ref EpochHistory epochs)
    {
        epochs = epochs.With(batch.LeaderEpoch, batch.BaseOffset);
        ProducerBatch producer = ProducerOf(batch);
        if (producer.IsIdempotent) producers.Apply(producer, batch.BaseOffset, batch.NextOffset);
    }

    /// <summary>Notes the epochs and producers of the log's batches from an offset on.</summary>
    /// <exception cref="StorageException">One of the batches is damaged.</exception>
    public void ObserveFrom(KafkaOffset from, ProducerStates producers, ref EpochHistory epochs)
    {
        EpochHistory observed = epochs;
        KafkaOffset next = Log.Walk(from, Log.NextOffset, ApplyBytes, (in batch) => Observe(batch, producers, ref observed));
        epochs = observed;
        if (next < Log.NextOffset) throw new StorageException($"the log has no batch at offset {next}") { IsDamage = true };
    }

    public ProducerBatch ProducerOf(in RecordBatchView batch) => ProducerBatch.Of(batch, node.NowMs);

    /// <summary>Reports what clients have left behind to the metrics and to the memory accounts.</summary>
    public void UpdateAccounts() => UpdateAccounts(Producers.Count, Producers.Bytes, Producers.Transactions.Aborted.Count, Shares.Bytes);

    /// <summary>The state for a checkpoint or a snapshot, without the batches.</summary>
    public byte[] SerializeState(RaftCore core) => ReplicaState.Write(core.MembershipAt(core.AppliedIndex), Epochs, Producers, Parts);

    /// <summary>Takes over a durable snapshot. Its batches are in the log; its state replaces the present one.</summary>
    public Membership Install(SnapshotEnd snapshot)
    {
        // The planted fault reads the snapshot's producers into an object that is thrown away.
        ProducerStates producers = options.PlantedFault == ReplicaFault.KeepProducers ? new ProducerStates(1) : Producers;
        producers.Clear();
        (Membership? members, Epochs) = ReplicaState.Read(snapshot.State, producers);
        ForgetAborted();
        Parts = ReplicaState.ReadParts(snapshot.State);
        AppliedNext = snapshot.Point.NextOffset;
        UpdateAccounts();
        return members!;
    }

    public void Close()
    {
        UpdateAccounts(count: 0, bytes: 0, aborts: 0, shareBytes: 0);
        ReleaseReadBack();
    }

    private void UpdateAccounts(int count, long bytes, int aborts, long shareBytes)
    {
        node.Meters.ProducersChanged(count - _producersCounted);
        node.ProducerMemory.Add(options.Name.Topic, bytes - _producerBytesCounted);
        node.AbortMemory.Add(options.Name.Topic, (long)(aborts - _abortsCounted) * AbortedList.ItemBytes);
        node.ShareMemory.Add(options.Name.Topic, shareBytes - _shareBytesCounted);
        _shareBytesCounted = shareBytes;
        _abortsCounted = aborts;
        _producersCounted = count;
        _producerBytesCounted = bytes;
    }

    private void ReleaseReadBack()
    {
        foreach (BufferSlice payload in _readBack) payload.Release();
        _readBack.Clear();
    }
}
