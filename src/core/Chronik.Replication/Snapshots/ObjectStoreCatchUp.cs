using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>Fills a replica from the object store; the leader only names the objects, and sends the rest if the store fails.</summary>
/// <remarks>An object is appended in pieces of about <c>SnapshotChunkBytes</c>, while the next object is being read.</remarks>
/// <param name="point">The leader's position when it named the objects.</param>
/// <param name="ranges">The objects, in order, without a gap.</param>
internal sealed class ObjectStoreCatchUp(
    SnapshotSource source, SnapshotPoint point, IReadOnlyList<RemoteRange> ranges, ReplicaServices node, ISnapshotEffects effects)
{
    private const long MinAverageBytes = 512 << 10; // Reading smaller objects takes longer than getting them from the leader.
    private const int MaxTimeouts = 60;

    private ReadOnlyMemory<byte> _batches; // The rest of the object that is being appended.
    private ReadOnlyMemory<byte>? _next; // The next object, once it has arrived.
    private int _requestedObjects;
    private int _receivedObjects;
    private int _timeouts;
    private bool _isWaiting = true; // For an object; there is nothing to append.
    private bool _hasFailed;

    /// <summary>True if the objects are large enough to be worth reading.</summary>
    public static bool IsWorthIt(IReadOnlyList<RemoteRange> ranges) =>
        ranges.Count > 0 && ranges.Sum(range => range.Bytes) / ranges.Count >= MinAverageBytes;

    public void Start()
    {
        effects.Log($"{source.Name}: reading the records up to offset {ranges[^1].Next} from the object store");
        RequestNextObject();
    }

    /// <summary>
    /// Called at each timeout of the receiver, which it counts while an object is awaited. False if the store has taken too long.
    /// </summary>
    public bool TryKeepWaiting()
    {
        if (!_isWaiting) return true;
        _timeouts++;
        return _timeouts < MaxTimeouts;
    }

    /// <summary>Takes the requested object. True if appending has waited for this object, so that the caller must continue it.</summary>
    public bool OnObjectRead(StoredBatches stored)
    {
        _timeouts = 0;
        _receivedObjects++;
        if (stored.Batches.IsEmpty) _hasFailed = true;
        else _next = stored.Batches;
        return _isWaiting;
    }

    /// <summary>Appends the next piece, if it has arrived.</summary>
    /// <param name="end">Where the replica's log ends, before and after the call.</param>
    /// <param name="tombstonesTo">Below it, tombstones may be missing.</param>
    /// <returns>The bytes of the piece; 0 while its object is being read; -1 if the leader must continue.</returns>
    public int Append(ref KafkaOffset end, KafkaOffset tombstonesTo)
    {
        KafkaOffset from = end > point.LogStartOffset ? end : point.LogStartOffset;
        ReadOnlyMemory<byte> piece = NextPiece(from);
        if (piece.IsEmpty)
        {
            if (_hasFailed) effects.Log($"{source.Name}: the object store cannot provide all records; node {source.From} sends the rest");
            return _hasFailed || _receivedObjects == ranges.Count ? -1 : 0;
        }

        try
        {
            end = SnapshotChunk.EndOf(piece.Span, from);
        }
        catch (InvalidDataException damage)
        {
            effects.Warn($"{source.Name}: data from the object store is damaged, the leader sends the rest: {damage.Message}");
            return -1;
        }

        SnapshotMessage message = new()
        {
            Group = source.Group,
            Part = SnapshotPart.Batches,
            From = source.From,
            Transfer = source.Transfer,
            Offset = from,
            Point = point,
            Payload = node.Buffers.Copy(piece.Span),
        };
        effects.Tell(new SnapshotBatches(message, tombstonesTo));
        return piece.Length;
    }

    private void RequestNextObject()
    {
        if (!_hasFailed && _requestedObjects < ranges.Count) effects.ReadStored(ranges[_requestedObjects++]);
    }

    /// <summary>The next batches from an offset on; empty while their object is being read.</summary>
    private ReadOnlyMemory<byte> NextPiece(KafkaOffset from)
    {
        while (true)
        {
            if (_batches.IsEmpty)
            {
                _isWaiting = _next is null;
                if (_next is not { } next) return default;
                _batches = next;
                _next = null;
                RequestNextObject();
            }

            int begin = 0;
            int end = 0;
            while (end < _batches.Length && (end == begin || end - begin < node.SnapshotChunkBytes))
            {
                RecordBatchView batch = new(_batches.Span[end..]);
                end += (int)batch.Size;
                if (batch.NextOffset <= from) begin = end; // The replica has this batch already.
            }

            ReadOnlyMemory<byte> piece = _batches[begin..end];
            _batches = _batches[end..];
            if (!piece.IsEmpty) return piece;
        }
    }
}
