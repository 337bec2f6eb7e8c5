using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Coordinators;

/// <summary>
/// Reads and writes a coordinator's partition, and wakes the coordinator. Writes stay in order; several share a batch, and each is reported
/// back.
/// </summary>
/// <remarks>
/// This class cuts the log instead of compacting it. When the log is long and mostly outdated, the live state is written again, and
/// everything before it is deleted. New writes wait until the live state is written, which takes one commit. Batches name the epoch in
/// which the log was read, so writes of a coordinator that has lost the leadership are refused.
/// </remarks>
internal sealed class CoordinatorLog(
    NodeContext node, Partition partition, CoordinatorActor coordinator, IActorRef self, ILoggingAdapter logger, long cutBytes)
{
    /// <summary>The log is checked for outdated records when it has this size. A low value causes frequent rewrites.</summary>
    public const long CutBytes = 16L << 20;

    private const int BatchBytes = 1 << 20; // Typical size of a batch.
    private const int InFlightBytesMax = 8 << 20; // While this many bytes are not committed, further writes wait.
    private const int WriteBytesMax = 16 << 20; // A larger write is refused. Only a giant group needs one.
    private const long MarkerWriteId = long.MinValue; // A marker is not a write of the core, so it has no id.
    private const long NoLiveState = 0; // Stands for the id of the live state's last write, if there is nothing to write.

    private readonly List<CoordinatorWrite> _unsent = [];
    private readonly Queue<Batch> _inFlight = new();
    private readonly Queue<Action> _deferred = new();
    private long? _wakeAt;
    private long _inFlightBytes;
    private long _checkAtBytes;
    private bool _cutWanted;
    private Cut? _cut;

    public CoordinatorClock Clock { get; } = new(node.Time);

    /// <summary>Approximate size of the log.</summary>
    public long Bytes { get; private set; }

    /// <summary>The epoch in which the log was read.</summary>
    public LeaderEpoch Epoch { get; private set; } = LeaderEpoch.Unknown;

    private long GrowthBetweenChecks => cutBytes / 4;

    /// <summary>Reads the log. Reports damage to the replica, which then gives up its leadership if another one can lead.</summary>
    public void Read()
    {
        PartitionView view = partition.View;
        Epoch = view.Epoch;
        try
        {
            CommittedRecords.ForEachBatch(view, (in batch) =>
            {
                Bytes += batch.Size;
                coordinator.Load(batch);
            });
        }
        catch (StorageException damage) when (damage.IsDamage)
        {
            partition.ReportDamage(damage.Message);
            throw;
        }

        coordinator.Core.LimitExpiry(() => Clock.ExpiryMs);
        coordinator.Step(coordinator.Core.Loaded);
        _checkAtBytes = cutBytes;
        CutIfMostlyOutdated();
    }

    /// <summary>Runs an action that may write. While a cut waits for earlier writes to end, the action is deferred.</summary>
    public void RunOrDefer(Action action)
    {
        if (_cutWanted) _deferred.Enqueue(action);
        else action();
    }

    /// <summary>
    /// Wakes the coordinator at a time. An earlier timer stays, because waking too early does no harm. Null changes nothing.
    /// </summary>
    public void WakeAt(long? atMs)
    {
        if (atMs is not { } wakeAt) return;
        if (_wakeAt is { } scheduledAt && scheduledAt <= wakeAt) return;
        _wakeAt = wakeAt;
        double delay = Math.Clamp(wakeAt - Clock.NowMs, 0, TimeSpan.FromHours(1).TotalMilliseconds);
        coordinator.Timers.StartSingleTimer(nameof(Wake), Wake.Instance, TimeSpan.FromMilliseconds(delay));
    }

    public void Write(in CoordinatorWrite write)
    {
        if (_unsent.Count == 0) self.Tell(Flush.Instance, ActorRefs.NoSender);
        _unsent.Add(write);
    }

    /// <summary>
    /// Appends the end of a transaction after all earlier writes. Reports the offset once the marker is applied; unknown for a duplicate,
    /// when the producer's next transaction has already begun.
    /// </summary>
    public void Write(MarkerRequest marker, Action<KafkaError, KafkaOffset> settled)
    {
        SendWrites(ignoresLimit: true);
        byte[] bytes = marker.BuildBatch(Clock.NowMs);
        Append(
            bytes, new Batch(MarkerWriteId, bytes.Length) { Settled = settled },
            (buffer, sink) => marker.ToAppend(buffer, sink, slot: 0));
    }

    /// <summary>Processes a message to the coordinator's actor; false when it is not for the log.</summary>
    public bool TryHandle(object message)
    {
        switch (message)
        {
            case BatchAppended appended: Settle(appended); return true;
            case Flush: SendWrites(); return true;
            case ClockAdvanced:
                Clock.SyncWithWallClock();
                RunOrDefer(Tick);
                return true;
            case Wake: RunOrDefer(Tick); return true;
            case DeleteRecordsResult deleted: FinishCut(deleted.Error.ToString(), deleted.Error == KafkaError.None); return true;
            case Status.Failure failure: FinishCut(failure.Cause.Message, isDone: false); return true;
            default: return false;
        }
    }

    private void Tick()
    {
        _wakeAt = null;
        coordinator.Step(coordinator.Core.Tick);
    }

    /// <summary>Sends waiting writes while the limit allows it. Never splits a write.</summary>
    private void SendWrites(bool ignoresLimit = false)
    {
        RecordBatchBuilder builder = new();
        long now = Clock.NowMs;
        int taken = 0;
        while (taken < _unsent.Count && (ignoresLimit || _inFlightBytes < InFlightBytesMax))
        {
            CoordinatorWrite write = _unsent[taken];
            int bytes = write.Records.Sum(record => record.Length);
            bool needsOwnBatch = write.Transaction is not null || bytes > WriteBytesMax;
            if (needsOwnBatch && builder.Count > 0) Send(builder, _unsent[taken - 1]);
            if (bytes > WriteBytesMax)
            {
                Refuse(write, bytes);
            }
            else
            {
                foreach (CoordinatorRecord record in write.Records) builder.Add(now, record.Key, record.Value);
                if (needsOwnBatch || builder.RecordBytes >= BatchBytes) Send(builder, write);
            }

            taken++;
        }

        if (builder.Count > 0) Send(builder, _unsent[taken - 1]);
        _unsent.RemoveRange(0, taken);
    }

    private void Send(RecordBatchBuilder builder, in CoordinatorWrite last)
    {
        CoordinatorTransaction? transaction = last.Transaction;
        builder.ProducerId = transaction?.ProducerId ?? -1;
        builder.ProducerEpoch = transaction?.ProducerEpoch ?? -1;
        builder.IsTransactional = transaction is not null;
        byte[] bytes = builder.Build();
        builder.Clear();
        Append(bytes, new Batch(last.Id, bytes.Length), (buffer, sink) => new AppendRequest(buffer, RequiredAcks.All, sink, slot: 0)
        {
            Epoch = Epoch,
            ConfirmedAt = transaction?.ConfirmedAt,
        });
    }

    private void Append(byte[] bytes, Batch batch, Func<BufferSlice, IAppendSink, AppendRequest> request)
    {
        BufferSlice copy = node.Buffers.Copy(bytes);
        _inFlight.Enqueue(batch);
        _inFlightBytes += bytes.Length;
        Bytes += bytes.Length;
        partition.Append(request(copy, new Sink(self, batch)));
        copy.Release();
    }

    private void Refuse(in CoordinatorWrite write, int bytes)
    {
        logger.Warning("{0}: a write of {1} bytes is refused, the most is {2}", partition.Name, bytes, WriteBytesMax);
        Batch batch = new(write.Id, bytes: 0);
        _inFlight.Enqueue(batch);
        self.Tell(new BatchAppended(batch, KafkaError.MessageTooLarge, KafkaOffset.Unknown), ActorRefs.NoSender);
    }

    /// <summary>Reports results to the coordinator in the order of the writes.</summary>
    private void Settle(BatchAppended appended)
    {
        appended.Batch.Error = appended.Error;
        appended.Batch.BaseOffset = appended.BaseOffset;
        while (_inFlight.TryPeek(out Batch? batch) && batch.Error is KafkaError error)
        {
            _inFlight.Dequeue();
            _inFlightBytes -= batch.Bytes;
            _cut?.OnBatchSettled(batch);
            if (batch.Settled is { } settled) settled(error, batch.BaseOffset);
            else coordinator.Step(() => coordinator.Core.Settle(batch.LastWriteId, error, batch.BaseOffset));
        }

        SendWrites();
        if (_cut is not null) ContinueCut();
        else if (_cutWanted) BeginCut();
        else CutIfMostlyOutdated();
    }

    /// <summary>
    /// Starts to shorten the log if at least half of it is outdated. Otherwise waits until the log has grown considerably.
    /// </summary>
    private void CutIfMostlyOutdated()
    {
        if (Bytes < _checkAtBytes) return;
        long live = coordinator.Core.EstimateLiveBytes();
        _checkAtBytes = Math.Max(Bytes + GrowthBetweenChecks, 2 * live);
        if (Bytes < 2 * live) return;
        _cutWanted = true;
        BeginCut();
    }

    /// <summary>Writes the live state when no write is on its way. Everything before it is then outdated.</summary>
    private void BeginCut()
    {
        if (_inFlight.Count > 0 || _unsent.Count > 0) return;
        _cutWanted = false;
        coordinator.Step(coordinator.Core.WriteLiveState);
        _cut = new Cut(Bytes, _unsent.Count == 0 ? NoLiveState : _unsent[^1].Id);
        SendWrites();
        while (_deferred.TryDequeue(out Action? deferred)) deferred();
        ContinueCut();
    }

    private void ContinueCut()
    {
        Cut cut = _cut!;
        if (cut.IsDeleting || !cut.IsWritten) return;
        if (cut.HasFailed)
        {
            FinishCut("the live state was not written", isDone: false);
            return;
        }

        cut.IsDeleting = true;

        // Without live state, the whole log is outdated. All appends are answered, so the log's end cannot advance.
        KafkaOffset before = cut.LiveStateOffset == KafkaOffset.Unknown ? partition.View.HighWatermark : cut.LiveStateOffset;
        partition.DeleteRecordsAsync(before).PipeTo(self);
    }

    private void FinishCut(string outcome, bool isDone)
    {
        if (_cut is not Cut cut) return;
        _cut = null;
        if (isDone) Bytes -= cut.BytesBefore;
        else logger.Warning("{0}: the log was not shortened: {1}", partition.Name, outcome);
        _checkAtBytes = Math.Max(Bytes + GrowthBetweenChecks, cutBytes);
        logger.Debug("{0}: about {1} bytes of log are left", partition.Name, Bytes);
    }

    private sealed class Batch(long lastWriteId, int bytes)
    {
        public int Bytes { get; } = bytes;

        /// <summary>The number of the last write in the batch.</summary>
        public long LastWriteId { get; } = lastWriteId;

        /// <summary>Receives the result instead of the coordinator.</summary>
        public Action<KafkaError, KafkaOffset>? Settled { get; init; }

        /// <summary>The result; null while the batch is on its way.</summary>
        public KafkaError? Error { get; set; }

        public KafkaOffset BaseOffset { get; set; } = KafkaOffset.Unknown;
    }

    /// <summary>The state of shortening the log: first the live state is written, then everything before it is deleted.</summary>
    private sealed class Cut(long bytesBefore, long lastWriteId)
    {
        public long BytesBefore { get; } = bytesBefore;

        /// <summary>The offset of the live state; unknown before it is written, and when there is none.</summary>
        public KafkaOffset LiveStateOffset { get; private set; } = KafkaOffset.Unknown;

        public bool IsWritten { get; private set; } = lastWriteId == NoLiveState;

        public bool HasFailed { get; private set; }

        public bool IsDeleting { get; set; }

        public void OnBatchSettled(Batch batch)
        {
            if (IsWritten) return;
            if (batch.Error != KafkaError.None) HasFailed = true;
            if (LiveStateOffset == KafkaOffset.Unknown) LiveStateOffset = batch.BaseOffset;
            IsWritten = batch.LastWriteId >= lastWriteId;
        }
    }

    private sealed class Sink(IActorRef coordinator, Batch batch) : IAppendSink
    {
        public void Appended(int slot, in AppendResult result) =>
            coordinator.Tell(new BatchAppended(batch, result.Error, result.BaseOffset), ActorRefs.NoSender);
    }

    private sealed record BatchAppended(Batch Batch, KafkaError Error, KafkaOffset BaseOffset) : IDeadLetterSuppression;

    private sealed class Flush
    {
        public static readonly Flush Instance = new();
    }

    private sealed class Wake
    {
        public static readonly Wake Instance = new();
    }
}
