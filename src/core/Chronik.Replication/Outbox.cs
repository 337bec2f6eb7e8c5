using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Sends messages to the other members. Loads entries from the WAL that the core no longer holds in memory. Names the end of this log only
/// while others may rely on it. A message that promises something leaves once the promise is durable (<see cref="WriteBarrier"/>).
/// </summary>
/// <remarks>
/// A follower's reply normally tells the leader its log end offset. A follower with a damaged or unwritable log, or an incomplete key
/// index, sends an unknown offset instead.
/// </remarks>
internal sealed class Outbox(GroupContext group, StateMachine machine, Leadership leadership, WriteBarrier writes)
{
    private const int LoadBytes = 1 << 20; // Entries read back from the WAL for one message; one such message at a time.

    private readonly List<LogEntry> _loaded = [];
    private RaftMessage? _lastReply; // The last reply to a leader.
    private bool _isDamaged;

    /// <summary>Called when some of the log cannot be read, and when it can again.</summary>
    public void SetDamaged(bool isDamaged)
    {
        _isDamaged = isDamaged;
        ReplyAgain();
    }

    /// <summary>
    /// Repeats the last reply, so that the leader learns whether this replica is fit to serve now. Duplicates do no harm.
    /// </summary>
    public void ReplyAgain()
    {
        if (_lastReply is { } reply && reply.Term == group.Core.Term && group.Core.Role == RaftRole.Follower) Send(reply);
    }

    public void SendAll(RaftEffects effects)
    {
        foreach (RaftMessage message in effects.Messages)
        {
            if (message.Kind == MessageKind.TimeoutNow) leadership.AwaitLeader(); // The receiver is elected at once.
            Send(message);
        }

        foreach (RaftMessage message in effects.AfterWrite)
        {
            if (effects.WriteNumber <= writes.Durable || group.Has(ReplicaFault.ReplyBeforeWrite)) Send(message);
            else writes.Hold(effects.WriteNumber, message);
        }
    }

    public void SendWritten()
    {
        while (writes.TryTake(out RaftMessage message))
        {
            Send(message);
            WriteBarrier.Release(message);
        }
    }

    private void Send(in RaftMessage message)
    {
        if (message.Kind == MessageKind.Append) group.Node.Meters.SentAppend();
        if (message.Kind == MessageKind.AppendReply)
        {
            // Without an end, the leader sends no readers here and transfers no leadership: the log or its index may lack records.
            _lastReply = message;
            bool isUnfit = _isDamaged || machine.HasShortage || machine.Keys is { IsFitToLead: false };
            group.Effects.Send(isUnfit ? message with { NextOffset = KafkaOffset.Unknown } : message);
        }
        else if (message.LoadCount == 0) group.Effects.Send(message);
        else SendLoaded(message);
    }

    private void SendLoaded(in RaftMessage message)
    {
        try
        {
            int bytes = 0;
            for (int i = 0; i < message.LoadCount && bytes < LoadBytes; i++)
            {
                // An entry that is gone from the WAL is covered by a checkpoint. Once the core hears of it, the core sends a snapshot.
                if (!group.Node.Storage.Wal.TryReadEntry(group.Id, message.LoadFrom + i, out LogEntry entry)) break;
                _loaded.Add(entry);
                bytes += entry.Payload.Length;
            }

            if (_loaded.Count > 0) group.Effects.Send(message with { Entries = [.. _loaded], LoadFrom = LogIndex.Zero, LoadCount = 0 });
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            // No file handle is free. The core repeats a message that gets no answer.
        }
        finally
        {
            foreach (LogEntry entry in _loaded) entry.Payload.Release(); // Also if one of them is damaged and ends the replica.
            _loaded.Clear();
        }
    }
}
