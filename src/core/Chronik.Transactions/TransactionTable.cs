using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Transactions;

/// <summary>
/// The state that the parts of a transaction coordinator share: transactional ids, their timers and waiting requests.
/// </summary>
/// <param name="serve">Serves a request, or lets it wait.</param>
internal sealed class TransactionTable(TransactionLimits limits, Func<long> clock, Action<Transaction, TransactionCall> serve)
    : CoordinatorState(clock)
{
    private const int IdBytes = 512; // An estimate of the memory, without the text.

    private readonly Dictionary<string, Transaction> _transactions = [];
    private readonly TimerQueue<Transaction> _timers = new();

    public TransactionLimits Limits => limits;

    public IReadOnlyDictionary<string, Transaction> Transactions => _transactions;

    public CoordinatorMemory Memory { get; } = new(limits.Memory, "transactional ids", TransactionLimits.MemoryKey);

    /// <summary>Null while there is room for a new id.</summary>
    public string? WhyNoNewId(string id) => _transactions.Count >= limits.IdsMax
        ? $"the coordinator holds {limits.IdsMax} transactional ids, its fixed limit"
        : Memory.WhyNoNewcomer(id);

    public override TransactionEffects Effects { get; } = new();

    public override long? NextDueMs => _timers.NextDueMs;

    public Transaction Add(string id)
    {
        Transaction transaction = new(id);
        _transactions.Add(id, transaction);
        Memory.Add(MemoryOwner.Of(id), BytesOf(id));
        return transaction;
    }

    public void Remove(string id)
    {
        if (_transactions.Remove(id)) Memory.Add(MemoryOwner.Of(id), -BytesOf(id));
    }

    public void DeferCall(Transaction transaction, TransactionCall call)
    {
        if (transaction.Waiting.Count < limits.WaitingMax) transaction.Waiting.Enqueue(call);
        else Refuse(call, KafkaError.ConcurrentTransactions);
    }

    /// <summary>Serves all waiting requests again, in order. Call this after a change.</summary>
    public void ServeWaiting(Transaction transaction)
    {
        for (int left = transaction.Waiting.Count; left > 0; left--) ServeOldest(transaction);
        UpdateTimer(transaction);
    }

    public void ServeOldest(Transaction transaction) => serve(transaction, transaction.Waiting.Dequeue());

    /// <summary>Updates the id's timer, and removes the id if it is unused. Call this after every change.</summary>
    public void UpdateTimer(Transaction transaction)
    {
        if (transaction is { Image: null, IsWriting: false, Waiting.Count: 0 })
        {
            if (Transactions.TryGetValue(transaction.Id, out Transaction? known) && known == transaction) Remove(transaction.Id);
            _timers.Cancel(transaction);
            return;
        }

        long due = transaction.DueMs(limits);
        if (due == long.MaxValue) _timers.Cancel(transaction);
        else _timers.Set(transaction, due);
    }

    /// <summary>Returns the next transactional id whose timer is due; null if there is none.</summary>
    public Transaction? TakeDue() => _timers.TryTakeDue(Now, out Transaction? transaction) ? transaction : null;

    /// <summary>
    /// Logs the new state of an id; null deletes the id. <paramref name="onWritten"/> runs once, when the log has answered. Waiting
    /// requests are served after it.
    /// </summary>
    public void Write(Transaction transaction, TransactionImage? next, Action<KafkaError, KafkaOffset> onWritten)
    {
        Invariant.Require(!transaction.IsWriting);
        transaction.IsWriting = true;
        Append([TransactionRecords.Of(transaction.Id, next)], (error, offset) =>
        {
            transaction.IsWriting = false;
            transaction.RetryAtMs = error == KafkaError.None ? 0 : Now + limits.RetryMs;
            if (error == KafkaError.None) transaction.Image = next;
            onWritten(error, offset);
            // After a refusal, the log would refuse the waiting requests at once, too.
            if (!transaction.IsWriting && error == KafkaError.None) ServeWaiting(transaction);
            else UpdateTimer(transaction);
        });
    }

    public void Reply(TransactionCall call, IResponseMessage response) => Reply(call.Token, response);

    /// <param name="reason">For the log, if a limit is the cause.</param>
    public void Refuse(TransactionCall call, KafkaError error, string? reason = null) =>
        Reply(call.Token, TransactionResponses.Error(call.Message, error), reason);

    private static long BytesOf(string id) => IdBytes + (sizeof(char) * id.Length);
}
