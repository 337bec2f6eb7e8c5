using Chronik.Model;
using Chronik.Protocol;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Receives a snapshot for a replica that is too far behind: talks to the sender, and checks every byte.</summary>
/// <remarks>
/// <code>
///   member --- SnapshotMessage (Offer, Manifest,     |          |-- SnapshotMessage (Ask, Received, Done, Refused) --> member
///              Batches, State) --------------------->| receiver |-- SnapshotBatches, SnapshotEnding --> replica
///   replica -- SnapshotAppended, SnapshotRejected, ->|          |-- SnapshotReceived --> replica, once
///              SnapshotIsDurable
/// </code>
/// The sender sends a stream: a manifest, then batches, and at last the state, each checked against a running checksum. If a part of the
/// stream is missing, the receiver asks for a new one, which begins at the replica's own end. Only the replica writes to its log, and
/// reports how far it has come. Nothing in this class needs to survive a restart.
/// The order of the offsets: _acknowledged &lt;= _appended &lt;= _end.
/// </remarks>
internal sealed class SnapshotReceiver : SnapshotEndpoint
{
    private const int MaxTimeouts = 10;
    private static readonly TimeSpan SenderTimeout = TimeSpan.FromSeconds(1);

    // A limit may be raised or lifted while the sender waits for it.
    private static readonly TimeSpan MaxThrottleDelay = TimeSpan.FromSeconds(1);

    private readonly SnapshotSource _source;
    private readonly ReplicaServices _node;
    private readonly ISnapshotEffects _effects;
    private SnapshotProgress? _progress;
    private KafkaOffset _end; // The replica has everything before it, or will have once its mailbox is empty.
    private KafkaOffset _streamAt = KafkaOffset.Unknown; // Where the next chunk begins; unknown while a manifest is expected.
    private KafkaOffset _appended; // The replica has appended everything before it.
    private KafkaOffset _acknowledged; // The part of _appended that the sender knows of.
    private KafkaOffset? _tombstonesTo; // Below it, tombstones may be missing in this log; null while it is empty.
    private uint _checksum;
    private int _timeouts;
    private bool _isThrottled; // The sender waits for an acknowledgement.
    private bool _isInstalling; // The whole snapshot has arrived, and was passed to the replica.
    private ObjectStoreCatchUp? _storeCatchUp; // Set while the object store is read. Messages of the sender are skipped then.
    private bool _hasTriedStore;

    public SnapshotReceiver(SnapshotSource source, ReplicaServices node, ISnapshotEffects effects)
    {
        _source = source;
        _node = node;
        _effects = effects;
        _end = source.End;
        _appended = source.End;
        _acknowledged = source.End;
        _tombstonesTo = source.TombstonesTo;
    }

    public override void Start()
    {
        _progress = _node.Snapshots.RegisterIncoming(_source.Name, _source.From);
        Ask();
    }

    public override void Take(ISnapshotInput input)
    {
        switch (input)
        {
            case SnapshotMessage part:
                try
                {
                    Take(part);
                }
                catch (Exception damage) when (damage is InvalidDataException or NotSupportedException)
                {
                    Refuse(damage.Message);
                }
                finally
                {
                    part.Release();
                }

                break;
            case SnapshotAppended appended:
                if (_isInstalling) break;
                if (appended.End > _end) _end = appended.End;
                _appended = appended.End;
                _node.Storage.Tails.Writeback.AwaitDisk(); // Writes for other partitions must not queue behind the snapshot's.
                ResetTimeout(); // The sender's messages may still wait to be read.
                if (_storeCatchUp is not null) ContinueFromStore();
                else Acknowledge();
                break;
            case StoredBatches stored when _storeCatchUp?.OnObjectRead(stored) == true:
                ContinueFromStore();
                break;
            case SnapshotRejected rejected:
                Refuse(rejected.Reason);
                break;
            case SnapshotIsDurable:
                _progress!.IsDone = true;
                Reply(SnapshotPart.Done, _end);
                End();
                break;
        }
    }

    public override void TaskDue(SnapshotTask task)
    {
        switch (task)
        {
            case var _ when _isInstalling:
                break;
            case SnapshotTask.Continue when _storeCatchUp is not null:
                ContinueFromStore();
                break;
            case SnapshotTask.Continue:
                Acknowledge();
                break;
            case SnapshotTask.CheckTimeout when _isThrottled:
                ResetTimeout(); // This side holds the sender back.
                break;
            case SnapshotTask.CheckTimeout when _storeCatchUp?.TryKeepWaiting() == true:
                ResetTimeout(); // The sender was told to wait.
                break;
            case SnapshotTask.CheckTimeout when ++_timeouts > MaxTimeouts:
                _effects.Log($"{_source.Name}: node {_source.From} has stopped sending");
                End();
                break;
            case SnapshotTask.CheckTimeout:
                Ask();
                break;
        }
    }

    public override void Dispose() => _progress?.Dispose();

    private void Take(SnapshotMessage message)
    {
        switch (message.Part)
        {
            case SnapshotPart.Offer when _isInstalling:
                Reply(SnapshotPart.Received, _end); // Keeps the sender waiting during the installation.
                break;
            case SnapshotPart.Offer when _isThrottled || _storeCatchUp is not null:
                Reply(SnapshotPart.Received, _acknowledged);
                break;
            case SnapshotPart.Offer:
                Ask(); // The request was lost.
                break;
            case var _ when _isInstalling:
                break;
            case SnapshotPart.Manifest when _storeCatchUp is null: // Otherwise it is requested again, after the stored objects.
                TakeManifest(message);
                break;
            case SnapshotPart.Batches when FollowsOrAskAgain(message):
                TakeBatches(message);
                break;
            case SnapshotPart.State when FollowsOrAskAgain(message):
                TakeState(message);
                break;
        }
    }

    private void TakeManifest(SnapshotMessage message)
    {
        if (message.Checksum != Crc32C.Compute(message.Payload.Span)) throw new InvalidDataException("its manifest is damaged");
        SnapshotManifest manifest = SnapshotManifest.Read(message.Payload.Span);
        string cluster = _node.Storage.Identity.ClusterId;
        if (manifest.ClusterId != cluster)
            throw new InvalidDataException($"it is one of cluster {manifest.ClusterId}, this node belongs to {cluster}");
        if (manifest.From > _end) return; // This replica never asked for that offset.
        KafkaOffset removedTo = manifest.TombstonesTo;
        // The sender has removed tombstones after this log's end, while this log keeps records that those tombstones may delete.
        bool hasMissedTombstones = removedTo > _tombstonesTo && removedTo > _end && message.Point.LogStartOffset < _end;
        if (hasMissedTombstones)
        {
            // Deletions were dropped without waiting for this member: it was no member then, or has lost its disk since.
            string reason = $"this replica's log ends at offset {_end}, but the others have removed tombstones up to offset {removedTo}";
            _effects.Tell(new SnapshotOutdated(reason, manifest.HasVote));
            throw new InvalidDataException(reason);
        }

        if (_tombstonesTo is null || removedTo > _end) _tombstonesTo = removedTo;
        long free = _node.RoomForSnapshot(_source.Group);
        if (!_node.Snapshots.TryReserve(_progress!, manifest.Bytes, free, out long reserved))
        {
            string others = reserved > 0 ? $", of which other snapshots need {reserved}" : "";
            throw new InvalidDataException($"it has {manifest.Bytes} bytes, and the disk has room for {free}{others}");
        }

        ResetTimeout();
        if (!_hasTriedStore && _effects.HasStore && ObjectStoreCatchUp.IsWorthIt(manifest.Stored))
        {
            _hasTriedStore = true;
            _storeCatchUp = new ObjectStoreCatchUp(_source, message.Point, manifest.Stored, _node, _effects);
            _storeCatchUp.Start();
            return;
        }

        _streamAt = manifest.From;
        _checksum = 0;
    }

    /// <summary>Appends the next piece from the object store. When none is left, the sender continues from there.</summary>
    private void ContinueFromStore()
    {
        if (PostponeIfThrottled()) return;
        int bytes = _storeCatchUp!.Append(ref _end, _tombstonesTo ?? KafkaOffset.Zero);
        if (bytes < 0)
        {
            Ask();
            return;
        }

        _progress!.Advance(bytes);
        _effects.Throttle?.Charge(bytes);
    }

    /// <summary>
    /// True if a message is the next one of the stream, or follows records that the sender has deleted. An earlier message was sent before
    /// the stream began. A later one means that something was lost, so this asks for a new stream.
    /// </summary>
    private bool FollowsOrAskAgain(SnapshotMessage message)
    {
        if (_streamAt == KafkaOffset.Unknown || message.Offset < _streamAt) return false;
        if (message.Offset == _streamAt || message.Offset <= message.Point.LogStartOffset) return true;
        Ask();
        return false;
    }

    private void TakeBatches(SnapshotMessage message)
    {
        BufferSlice raw = SnapshotChunk.Unpack(message.Payload, message.RawBytes, _node.Buffers);
        try
        {
            AdvanceAndVerifyChecksum(message, raw);
            KafkaOffset end = SnapshotChunk.EndOf(raw.Span, message.Offset);
            _streamAt = end;
            if (end > _end) _end = end;
            _progress!.Advance(raw.Length);
            _effects.Throttle?.Charge(message.Payload.Length);
            ResetTimeout();
            raw.Retain();
            _effects.Tell(new SnapshotBatches(message with { Payload = raw, RawBytes = 0 }, _tombstonesTo ?? KafkaOffset.Zero));
        }
        finally
        {
            raw.Release();
        }
    }

    private void TakeState(SnapshotMessage message)
    {
        AdvanceAndVerifyChecksum(message, message.Payload);
        _isInstalling = true;
        SnapshotEnd end = new(message.Point, message.Payload.Span.ToArray());
        _effects.Tell(new SnapshotEnding(_source.From, _source.Transfer, end));
    }

    private void AdvanceAndVerifyChecksum(SnapshotMessage message, in BufferSlice raw)
    {
        _checksum = Crc32C.Append(_checksum, raw.Span);
        if (_checksum != message.Checksum) throw new InvalidDataException($"the data for offset {message.Offset} is damaged");
    }

    /// <summary>Reports the appended batches, so that the sender sends more. Postponed while this broker is above its rate limit.</summary>
    private void Acknowledge()
    {
        if (PostponeIfThrottled()) return;
        _acknowledged = _appended;
        Reply(SnapshotPart.Received, _acknowledged);
    }

    /// <summary>True if this broker has received more than its limit allows. Then it schedules the next try.</summary>
    private bool PostponeIfThrottled()
    {
        TimeSpan wait = _effects.Throttle?.TakeOrGetDelay(0) ?? TimeSpan.Zero; // Takes no bytes; only asks how long to wait.
        _isThrottled = wait > TimeSpan.Zero;
        if (_isThrottled) _effects.Schedule(SnapshotTask.Continue, wait < MaxThrottleDelay ? wait : MaxThrottleDelay);
        return _isThrottled;
    }

    /// <summary>Asks for a stream that begins at this replica's end.</summary>
    private void Ask()
    {
        _storeCatchUp = null;
        _streamAt = KafkaOffset.Unknown;
        Reply(SnapshotPart.Ask, _end);
        _effects.Schedule(SnapshotTask.CheckTimeout, SenderTimeout);
    }

    private void ResetTimeout()
    {
        _timeouts = 0;
        _effects.Schedule(SnapshotTask.CheckTimeout, SenderTimeout);
    }

    private void Refuse(string reason)
    {
        _effects.Warn($"{_source.Name}: the snapshot of node {_source.From} is refused: {reason}");
        Reply(SnapshotPart.Refused, _end);
        End();
    }

    private void End()
    {
        _effects.Tell(new SnapshotReceived(_source.From, _source.Transfer));
        _effects.End();
    }

    private void Reply(SnapshotPart part, KafkaOffset offset) => _effects.Send(_source.From, new SnapshotMessage
    {
        Group = _source.Group,
        Part = part,
        Transfer = _source.Transfer,
        Offset = offset,
    });
}

/// <summary>Where a snapshot comes from, and where the replica's log ends.</summary>
internal sealed record SnapshotSource(TopicPartition Name, PartitionId Group, NodeId From, long Transfer, KafkaOffset End)
{
    /// <summary>Below it, tombstones may be missing in the replica's log; null if it is empty.</summary>
    public KafkaOffset? TombstonesTo { get; init; }
}

/// <summary>To a replica, from its receiver: batches that match the sender's log, with a reference for the replica.</summary>
/// <param name="TombstonesTo">Below it, tombstones may be missing among them.</param>
internal sealed record SnapshotBatches(SnapshotMessage Message, KafkaOffset TombstonesTo = default) : ISnapshotEvent
{
    public void Release() => Message.Release();
}

/// <summary>To a replica, from its receiver: all batches have arrived, and this is the rest of the state.</summary>
internal sealed record SnapshotEnding(NodeId From, long Transfer, SnapshotEnd End) : ISnapshotEvent;

/// <summary>To a replica, from its receiver: its log is out of date. The other members have dropped deletions that it never got.</summary>
internal sealed record SnapshotOutdated(string Reason, bool HasVote) : ISnapshotEvent
{
    /// <summary>True if the group does not need the replica's log: it is a learner, or has lost its disk and does not count yet.</summary>
    public bool CanStartEmpty(RaftCore core) => !HasVote || core.IsRecovering;
}

/// <summary>To a replica, from its receiver: the transfer has ended, with or without success.</summary>
internal sealed record SnapshotReceived(NodeId From, long Transfer) : ISnapshotEvent;

/// <summary>To a receiver, from its replica: batches were appended, and the log now ends here.</summary>
internal sealed record SnapshotAppended(KafkaOffset End) : ISnapshotInput;

/// <summary>To a receiver, from its replica: the data does not fit the log, and none of it was taken.</summary>
internal sealed record SnapshotRejected(string Reason) : ISnapshotInput;

/// <summary>To a receiver: the batches of an object in the store; empty if it cannot be read.</summary>
internal sealed record StoredBatches(ReadOnlyMemory<byte> Batches) : ISnapshotInput;

/// <summary>To a receiver, from its replica: the snapshot is complete and durable.</summary>
internal sealed class SnapshotIsDurable : ISnapshotInput
{
    public static readonly SnapshotIsDurable Instance = new();
}
