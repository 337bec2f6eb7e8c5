using Chronik.Model;

namespace Chronik.Transactions;

/// <summary>Enforces a <see cref="CommitHold"/>: new commits wait, and those under way finish. Aborts never wait.</summary>
/// <remarks>
/// A hold pauses commits for a moment, so that a restore point can note where all partitions end. The hold is quiet once no commit is under
/// way, that is, between the write of its decision and its last marker that the restore point needs.
/// </remarks>
internal sealed class CommitGate(TransactionTable table)
{
    private readonly HashSet<Transaction> _underWay = [];
    private readonly Queue<Transaction> _waiting = [];
    private CommitHold? _hold;
    private long _heldToMs;

    public void Hold(CommitHold hold)
    {
        if (_hold is { } earlier) Release(earlier); // So holds that follow each other cannot keep a commit waiting.
        _hold = hold;
        _heldToMs = table.Now + hold.LimitMs;
        NoteMarkers();
    }

    /// <summary>Ends the hold if it is the current one, and serves the waiting commits at once.</summary>
    public void Release(CommitHold hold)
    {
        if (hold != _hold) return;
        Transaction[] waiting = [.. _waiting];
        Open();
        foreach (Transaction transaction in waiting.Where(delayed => delayed.WaitsForRetry))
        {
            transaction.RetryAtMs = 0;
            table.ServeWaiting(transaction);
        }
    }

    /// <summary>Ends the hold. The commits that wait are left to their timers.</summary>
    public void Open()
    {
        _hold?.IsQuiet = false;
        _hold = null;
        _waiting.Clear();
    }

    /// <summary>
    /// Makes the commit wait and returns true if a hold is in force. A hold has no timer, so this call ends an expired one.
    /// </summary>
    public bool TryDelay(Transaction transaction, TransactionCall call)
    {
        if (table.Now >= _heldToMs) Open();
        if (_hold is null) return false;
        transaction.RetryAtMs = _heldToMs;
        table.DeferCall(transaction, call);
        _waiting.Enqueue(transaction);
        return true;
    }

    /// <summary>A decision is being written, or was found in the log.</summary>
    public void Enter(Transaction transaction, TransactionImage decision)
    {
        if (decision.Status == TransactionStatus.PrepareCommit) _underWay.Add(transaction);
    }

    /// <summary>All partitions have the transaction's markers, or its decision was not written.</summary>
    public void Leave(Transaction transaction)
    {
        if (_underWay.Remove(transaction)) NoteMarkers();
    }

    /// <summary>Call it when the pending markers of a transaction have changed.</summary>
    public void NoteMarkers()
    {
        if (_hold is not { } hold) return;
        // A commit without pending markers is still writing its decision.
        bool areDecided = _underWay.All(transaction => transaction.PendingMarkers.Count > 0);
        HashSet<TopicPartition> unmarked = [.. _underWay.SelectMany(transaction => transaction.PendingMarkers)];
        hold.Unmarked = unmarked;
        if (areDecided && !unmarked.Any(hold.NeedsMarker)) hold.IsQuiet = true;
    }
}
