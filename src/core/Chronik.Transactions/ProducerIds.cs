namespace Chronik.Transactions;

/// <summary>Hands out producer ids from the coordinator's block, and requests a new block when it is empty.</summary>
internal sealed class ProducerIds(TransactionTable table)
{
    private readonly HashSet<Transaction> _waiting = [];
    private long _next;
    private long _end;

    /// <summary>Takes an id. If there is none, the transaction's requests are served again after the next block has arrived.</summary>
    public bool TryTake(Transaction transaction, out long id)
    {
        id = _next;
        if (_next < _end)
        {
            _next++;
            return true;
        }

        _waiting.Add(transaction);
        table.Effects.NeedsProducerIds = true;
        return false;
    }

    public void Add(long first, int count)
    {
        _next = first;
        _end = first + count;
        Transaction[] waiting = [.. _waiting];
        _waiting.Clear();
        foreach (Transaction transaction in waiting) table.ServeWaiting(transaction);
    }
}
