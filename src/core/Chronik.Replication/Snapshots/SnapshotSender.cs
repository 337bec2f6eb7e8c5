using Chronik.Model;
using Chronik.Protocol;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Sends a replica's state to a member that lacks entries which the leader's WAL no longer holds.</summary>
/// <remarks>
/// <code>
///   member --- SnapshotMessage (Ask, Received, ----->|        |-- SnapshotMessage (Offer, Manifest, Batches, State) --> member
///              Done, Refused)                        | sender |-- SnapshotEndRequested --> replica, when all batches are sent
///   replica -- SnapshotEnd ------------------------->|        |-- SnapshotDamaged --> replica, when the log is damaged
///                                                    |        |-- SnapshotSent --> replica, once
/// </code>
/// The sender reads batches from the log up to its end at that moment; any thread may do so. Batches that are committed meanwhile are sent,
/// too, so that the member is close behind at the end. Only then does the sender ask for the rest of the state. The receiver does not get
/// records that retention deletes meanwhile. A chunk is one message with batches. Several chunks are in flight at once, to fill the link.
/// The window limits their bytes: it is this transfer's share of the node's limit for the member, plus an estimate of the bytes that the
/// link itself holds. One chunk is always allowed.
/// </remarks>
internal sealed class SnapshotSender : SnapshotEndpoint
{
    private const int MaxTimeouts = 40;

    // The member's replica may start a little later than its node.
    private static readonly TimeSpan ReceiverTimeout = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SendRetryDelay = TimeSpan.FromMilliseconds(5);

    // A limit may be raised or lifted while a chunk waits for it.
    private static readonly TimeSpan MaxThrottleDelay = TimeSpan.FromSeconds(1);

    private readonly SnapshotRequest _request;
    private readonly ReplicaServices _node;
    private readonly ISnapshotEffects _effects;
    private readonly SnapshotCompressor _compressor;
    private readonly Queue<SentChunk> _inFlight = new();
    private readonly InFlightEstimator _estimator;
    private SnapshotProgress? _progress;
    private bool _isWaiting; // True while the sender is paused, until SnapshotTask.Continue is due.
    private Chunk? _unsentChunk; // Read from the log, but held back by a rate limit or a full transport.
    private SnapshotEnd? _end;
    private KafkaOffset _sentTo = KafkaOffset.Unknown; // Exclusive. Unknown until the member asks for an offset.
    private long _bytesInFlight;
    private uint _checksum; // Covers all batches that were sent since the last Ask or manifest.
    private bool _manifestIsDue;
    private KafkaOffset _tombstonesTo; // The last manifest said that compaction has dropped tombstones up to here.
    private bool _isEndRequested;
    private bool _isEndSent;
    private int _timeouts;

    public SnapshotSender(SnapshotRequest request, ReplicaServices node, ISnapshotEffects effects)
    {
        _request = request;
        _node = node;
        _effects = effects;
        _compressor = new SnapshotCompressor(node.Buffers);
        _estimator = new InFlightEstimator(node.Time);
    }

    private bool HasRoomInWindow
    {
        get
        {
            if (_inFlight.Count == 0) return true;
            long window = _node.Snapshots.WindowShareOf(_request.To) + _estimator.Bytes;
            return _bytesInFlight + _node.SnapshotChunkBytes <= window;
        }
    }

    /// <summary>Where the batches of the snapshot end.</summary>
    private KafkaOffset LogEnd => _end?.Point.LogEnd ?? _request.Log.NextOffset;

    /// <summary>Queues the transfer, because a node sends only a few at once. <c>HasTurn</c> is called when this one may begin.</summary>
    public override void Start() => _progress = _node.Snapshots.RegisterOutgoing(_request.Name, _request.To, _effects.HasTurn);

    public override void Take(ISnapshotInput input) => RunOrAbort(() =>
    {
        switch (input)
        {
            case SnapshotMessage { Part: SnapshotPart.Ask } ask:
                _timeouts = 0;
                Acknowledge(ask.Offset);
                ResumeAt(ask.Offset);
                SendMore();
                break;
            case SnapshotMessage { Part: SnapshotPart.Received } received:
                _timeouts = 0;
                Acknowledge(received.Offset);
                SendMore();
                break;
            case SnapshotEnd end:
                _end = end;
                SendMore();
                break;
            case SnapshotMessage { Part: SnapshotPart.Done }:
                End(isDone: true);
                break;
            case SnapshotMessage { Part: SnapshotPart.Refused }:
                _effects.Warn($"{_request.Name}: node {_request.To} refuses the snapshot; its log says why");
                End(isDone: false);
                break;
        }
    });

    public override void TaskDue(SnapshotTask task) => RunOrAbort(() =>
    {
        switch (task)
        {
            case SnapshotTask.Begin:
                _effects.Schedule(SnapshotTask.CheckTimeout, ReceiverTimeout);
                Send(NewMessage(SnapshotPart.Offer, KafkaOffset.Zero));
                break;
            case SnapshotTask.Continue:
                _isWaiting = false;
                SendMore();
                break;
            case SnapshotTask.CheckTimeout when ++_timeouts > MaxTimeouts || !_node.Nodes.IsAlive(_request.To):
                End(isDone: false);
                break;
            case SnapshotTask.CheckTimeout:
                _effects.Schedule(SnapshotTask.CheckTimeout, ReceiverTimeout);
                // Each answer resets the count, so above 1 the member has been silent for a whole timeout.
                if (_timeouts > 1) Send(NewMessage(SnapshotPart.Offer, KafkaOffset.Zero));
                break;
        }
    });

    public override void Dispose()
    {
        _unsentChunk?.Message.Release();
        _unsentChunk = null;
        _progress?.Dispose();
    }

    private void RunOrAbort(Action action)
    {
        try
        {
            action();
        }
        catch (Exception damage) when (damage is InvalidDataException or StorageException { IsDamage: true })
        {
            // Damaged data is never sent. Another replica may have it undamaged. The member that lacks it cannot lead, so this replica,
            // which has all other data, must not stop because of it.
            _effects.Warn($"the snapshot for node {_request.To} cannot be sent: {damage.Message}");
            _effects.Tell(new SnapshotDamaged(damage.Message));
            End(isDone: false);
        }
        catch (Exception failure)
        {
            // The replica continues, and so does the group.
            _effects.Warn($"the snapshot for node {_request.To} cannot be sent: {failure.Message}", failure);
            End(isDone: false);
        }
    }

    /// <summary>The member has everything before an offset.</summary>
    private void Acknowledge(KafkaOffset offset)
    {
        long bytes = 0;
        while (_inFlight.TryPeek(out SentChunk chunk) && chunk.End <= offset)
        {
            _inFlight.Dequeue();
            bytes += chunk.Bytes;
            _estimator.Acknowledged(chunk.SentAt, chunk.InFlight);
        }

        _bytesInFlight -= bytes;
        _progress!.Advance(bytes);
    }

    /// <summary>The member's log ends here. Everything sent after this offset is lost or out of date.</summary>
    private void ResumeAt(KafkaOffset offset)
    {
        _sentTo = offset;
        _inFlight.Clear();
        _bytesInFlight = 0;
        _unsentChunk?.Message.Release();
        _unsentChunk = null;
        _checksum = 0;
        _isEndSent = false;
        _manifestIsDue = true;
        if (offset >= LogEnd || _end is null) return;
        _end = null; // A later state is requested once all batches are sent.
        _isEndRequested = false;
    }

    private void SendMore()
    {
        if (_sentTo == KafkaOffset.Unknown || _isWaiting) return;
        if (_manifestIsDue && !TrySendManifest()) return;
        while (HasRoomInWindow)
        {
            _unsentChunk ??= ReadChunk();
            if (_unsentChunk is null)
            {
                if (NextToSend < LogEnd) PauseFor(SendRetryDelay); // The log counts these batches already; they are readable in a moment.
                else SendEnd();
                return;
            }

            if (_request.Log.Cleaning.TombstonesTo > _tombstonesTo)
            {
                // A compaction pass that began before this transfer has dropped tombstones. Only the member knows whether it still has
                // records that these tombstones deleted, so it gets a new manifest.
                _unsentChunk.Message.Release();
                _unsentChunk = null;
                _checksum = 0;
                if (!TrySendManifest()) return;
                continue;
            }

            if (!_unsentChunk.HasQuota && !TryAcquireQuota(_unsentChunk.Message)) return;
            _unsentChunk.HasQuota = true;
            if (!TrySend(_unsentChunk.Message)) return;
            _bytesInFlight += _unsentChunk.Bytes;
            _inFlight.Enqueue(new SentChunk(_unsentChunk.End, _unsentChunk.Bytes, _node.Time.GetTimestamp(), _bytesInFlight));
            _sentTo = _unsentChunk.End;
            _checksum = _unsentChunk.Message.Checksum;
            _unsentChunk.Message.Release(); // The transport has its own reference.
            _unsentChunk = null;
        }
    }

    /// <summary>Sends the manifest, which announces the offsets and bytes that will follow. Pauses the sender on failure.</summary>
    private bool TrySendManifest()
    {
        _tombstonesTo = _request.Log.Cleaning.TombstonesTo;
        SnapshotManifest manifest = new(_node.Storage.Identity.ClusterId, _sentTo, _request.Log.RangesFrom(_sentTo))
        {
            TombstonesTo = _tombstonesTo,
            HasVote = _request.HasVote,
            Stored = [.. _request.Remote.CoveringFrom(NextToSend)],
        };
        _progress!.SetRemaining(manifest.Bytes);
        BufferSlice payload = _node.Buffers.Copy(manifest.Write());
        bool isSent =
            TrySend(NewMessage(SnapshotPart.Manifest, _sentTo) with { Payload = payload, Checksum = Crc32C.Compute(payload.Span) });
        payload.Release();
        _manifestIsDue = !isSent;
        return isSent;
    }

    /// <summary>The next offset to send: the end of the last chunk, or the start of the log if records there were deleted.</summary>
    private KafkaOffset NextToSend => _sentTo < LogStart ? LogStart : _sentTo;

    /// <summary>Reads and packs the next chunk; null if there is none, or not yet.</summary>
    private Chunk? ReadChunk()
    {
        while (NextToSend < LogEnd)
        {
            KafkaOffset first = NextToSend;
            BufferSlice raw = _request.Log.ReadBatches(first, LogEnd, _node.SnapshotChunkBytes);
            if (raw.Length == 0 && first == NextToSend) return null;
            if (raw.Length == 0) continue; // Retention has just deleted these records.
            try
            {
                KafkaOffset end = SnapshotChunk.EndOf(raw.Span, first);
                uint checksum = Crc32C.Append(_checksum, raw.Span);
                (BufferSlice payload, int rawBytes) = _compressor.Pack(raw);
                SnapshotMessage message = NewMessage(SnapshotPart.Batches, first) with
                {
                    Payload = payload,
                    Checksum = checksum,
                    RawBytes = rawBytes,
                };
                return new Chunk(message, end, raw.Length);
            }
            catch (InvalidDataException)
            {
                _request.Log.Distrust(first); // Tells the log that the batches at this offset are damaged.
                throw;
            }
            finally
            {
                raw.Release();
            }
        }

        return null;
    }

    /// <summary>Sends the rest of the state after all batches, once the replica has provided it.</summary>
    private void SendEnd()
    {
        if (_isEndSent) return;
        if (_end is not { } end)
        {
            if (!_isEndRequested) _effects.Tell(new SnapshotEndRequested(_request.To, _request.Number));
            _isEndRequested = true;
            return;
        }

        BufferSlice payload = _node.Buffers.Copy(end.State);
        // The member's log may already reach beyond the snapshot's end, with batches from another leader.
        SnapshotMessage message = NewMessage(SnapshotPart.State, _sentTo > end.Point.LogEnd ? _sentTo : end.Point.LogEnd) with
        {
            Point = end.Point with { LogStartOffset = LogStart },
            Payload = payload,
            Checksum = Crc32C.Append(_checksum, payload.Span),
        };
        _isEndSent = TrySend(message);
        payload.Release();
    }

    /// <summary>
    /// Charges the message to this transfer's throttle and the node's rate limit, or pauses the sender and returns false.
    /// </summary>
    private bool TryAcquireQuota(SnapshotMessage message)
    {
        // Taking 0 bytes only asks for the throttle's delay. The throttle is charged once the node's limit has allowed the message, too.
        RateLimit? throttle = _effects.Throttle;
        TimeSpan wait = throttle?.TakeOrGetDelay(0) ?? TimeSpan.Zero;
        if (wait == TimeSpan.Zero) wait = _node.Snapshots.RateLimiter.TakeOrGetDelay(message.Payload.Length);
        if (wait == TimeSpan.Zero)
        {
            throttle?.Charge(message.Payload.Length);
            return true;
        }

        PauseFor(wait < MaxThrottleDelay ? wait : MaxThrottleDelay);
        return false;
    }

    /// <summary>Sends a message. False if there is no room for it on the way to the member; then the sender tries again soon.</summary>
    private bool TrySend(SnapshotMessage message)
    {
        bool isSent = Send(message);
        if (!isSent) PauseFor(SendRetryDelay);
        return isSent;
    }

    private void PauseFor(TimeSpan time)
    {
        _isWaiting = true;
        _effects.Schedule(SnapshotTask.Continue, time);
    }

    /// <summary>Where the log begins at this moment. The receiver may lack records before it, but no others.</summary>
    private KafkaOffset LogStart => _request.Log.LogStartOffset < LogEnd ? _request.Log.LogStartOffset : LogEnd;

    private SnapshotMessage NewMessage(SnapshotPart part, KafkaOffset offset)
    {
        // Retention may have moved the log start beyond the point at which the transfer began. The point then moves to the log start.
        SnapshotPoint point = _request.Point;
        KafkaOffset logStart = LogStart;
        if (point.LogEnd < logStart) point = point with { LogEnd = logStart };
        return new SnapshotMessage
        {
            Group = _request.Group,
            Part = part,
            Transfer = _request.Number,
            Offset = offset,
            Point = point with { LogStartOffset = logStart },
        };
    }

    private bool Send(SnapshotMessage message) => _effects.Send(_request.To, message);

    private void End(bool isDone)
    {
        _progress!.IsDone = isDone;
        _effects.Tell(new SnapshotSent(_request.To, _request.Number, isDone));
        _effects.End();
    }

    /// <param name="InFlight">The unacknowledged bytes when the chunk was sent, including its own.</param>
    private readonly record struct SentChunk(KafkaOffset End, int Bytes, long SentAt, long InFlight);

    private sealed record Chunk(SnapshotMessage Message, KafkaOffset End, int Bytes)
    {
        public bool HasQuota { get; set; }
    }
}

/// <summary>The member to fill, and the state to send.</summary>
/// <param name="Point">The replica's position when the transfer begins.</param>
internal sealed record SnapshotRequest(
    TopicPartition Name, NodeId To, PartitionId Group, long Number, PartitionLog Log, SnapshotPoint Point)
{
    public bool HasVote { get; init; }

    public RemoteLog Remote { get; init; } = RemoteLog.Empty;
}

/// <summary>To a sender, from its replica: the end of the snapshot.</summary>
/// <param name="State">The replica's state at that point, without the log.</param>
internal sealed record SnapshotEnd(SnapshotPoint Point, byte[] State) : ISnapshotInput;

/// <summary>To a replica, from its sender: all batches are sent, and the rest of the state is needed.</summary>
internal sealed record SnapshotEndRequested(NodeId To, long Transfer) : ISnapshotEvent;

/// <summary>To a replica, from its sender: the transfer to a member has ended.</summary>
internal sealed record SnapshotSent(NodeId To, long Transfer, bool Ok) : ISnapshotEvent;

/// <summary>To a replica, from its sender: the log is damaged.</summary>
internal sealed record SnapshotDamaged(string Reason) : ISnapshotEvent;
