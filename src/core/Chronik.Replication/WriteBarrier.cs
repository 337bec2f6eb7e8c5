using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// Holds messages until the write that they promise is durable. Writes are numbered from 1, as the core counts them, and become durable in
/// that order.
/// </summary>
internal sealed class WriteBarrier
{
    private readonly Queue<(ulong Write, RaftMessage Message)> _waiting = new();
    private ulong _lastAwaited; // The write for which the newest message waits.

    /// <summary>The number of the newest write, which may still be pending.</summary>
    public ulong LatestWrite { get; set; }

    public ulong Durable { get; private set; }

    /// <summary>Called when the oldest pending write is durable; returns its number.</summary>
    public ulong CompleteOldestWrite() => ++Durable;

    /// <summary>
    /// Holds a message, and retains its payloads. If it repeats an older message for the same write, the older one is dropped.
    /// </summary>
    public void Hold(ulong write, in RaftMessage message)
    {
        if (write == _lastAwaited) DropRepeated(write, message);
        _lastAwaited = write;
        for (int i = 0; i < message.Entries?.Count; i++) message.Entries[i].Payload.Retain();
        _waiting.Enqueue((write, message));
    }

    /// <summary>Takes the next message that may leave. The caller must release it (<see cref="Release"/>).</summary>
    public bool TryTake(out RaftMessage message)
    {
        bool isDurable = _waiting.TryPeek(out (ulong Write, RaftMessage Message) next) && next.Write <= Durable;
        message = next.Message;
        if (isDurable) _waiting.Dequeue();
        return isDurable;
    }

    public static void Release(in RaftMessage message)
    {
        for (int i = 0; i < message.Entries?.Count; i++) message.Entries[i].Payload.Release();
    }

    /// <summary>Drops all messages when the replica ends.</summary>
    public void Clear()
    {
        while (_waiting.TryDequeue(out (ulong Write, RaftMessage Message) waiting)) Release(waiting.Message);
    }

    private static bool Repeats(in RaftMessage newer, in RaftMessage older) => newer.Kind == MessageKind.HeartbeatReply
        ? older.Kind == newer.Kind && older.To == newer.To
        : older with { Round = newer.Round } == newer;

    /// <summary>While a write hangs, the other members ask again and again. Raft tolerates the loss of the older answers.</summary>
    private void DropRepeated(ulong write, in RaftMessage newer)
    {
        for (int left = _waiting.Count; left > 0; left--)
        {
            (ulong Write, RaftMessage Message) older = _waiting.Dequeue();
            if (older.Write == write && Repeats(newer, older.Message)) Release(older.Message);
            else _waiting.Enqueue(older);
        }
    }
}
