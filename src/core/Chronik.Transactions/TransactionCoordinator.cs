using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions;

/// <summary>
/// Coordinates the transactions of one partition of <c>__transaction_state</c> (KIP-98, KIP-890). Pure: the same inputs give the same
/// effects.
/// </summary>
/// <remarks>
/// The log decides: a change takes effect, and is answered, when its record is committed. Each transactional id has one change at a time;
/// later requests wait.
/// <code>
///   Empty, Complete* -- partitions are added --------------> Ongoing
///   Ongoing          -- EndTxn, timeout, a new producer ---> PrepareCommit or PrepareAbort   the decision; markers are sent
///   Prepare*         -- every partition has its marker ----> CompleteCommit or CompleteAbort
///   Prepare*         -- the same, and partitions wait -----> Ongoing                         one record for both changes
///   Empty, Complete* -- a new producer --------------------> Empty, with the next epoch
///   Empty, Complete* -- not used for days -----------------> forgotten
/// </code>
/// Timeouts and new producers also raise the epoch when they abort a transaction. This fences the old producer in every partition. The
/// offset of a decision numbers its markers, and a partition accepts only higher numbers. So a late marker never ends the next transaction.
/// </remarks>
internal sealed class TransactionCoordinator : Coordinator
{
    private const long KeepMs = 60_000; // While the clock may be ahead, an id that seems expired is checked again after this time.

    /// <summary>From this version of AddPartitionsToTxn and EndTxn on, the end of a transaction raises the epoch (KIP-890).</summary>
    public const short RaisesSince = 5;

    private readonly TransactionTable _table;
    private readonly ProducerIds _producerIds;
    private readonly TransactionPartitions _partitions;
    private readonly CommitGate _gate;
    private readonly TransactionEnds _ends;
    private readonly ProducerInitialization _initialization;
    private readonly TransactionDescriptions _descriptions;
    private readonly TransactionLog _log;

    /// <param name="clock">Milliseconds since 1970 (UTC).</param>
    public TransactionCoordinator(TransactionLimits limits, Func<long> clock)
    {
        _table = new TransactionTable(limits, clock, Serve);
        _producerIds = new ProducerIds(_table);
        _partitions = new TransactionPartitions(_table);
        _gate = new CommitGate(_table);
        _ends = new TransactionEnds(_table, _producerIds, _gate);
        _initialization = new ProducerInitialization(_table, _producerIds, _ends);
        _descriptions = new TransactionDescriptions(_table);
        _log = new TransactionLog(_table, _ends);
    }

    public int Count => _table.Transactions.Count;

    public override TransactionEffects Effects => _table.Effects;

    protected override CoordinatorState State => _table;

    /// <summary>Takes one record of the log. A value that is null or empty is a tombstone.</summary>
    /// <exception cref="ProtocolException">The record cannot be read.</exception>
    public void Load(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, KafkaOffset offset) =>
        _log.LoadRecord(key, value is { Length: > 0 } ? value : null, offset);

    /// <summary>
    /// Takes InitProducerId with a transactional id, AddPartitionsToTxn of version 4 or later about one transaction, EndTxn,
    /// DescribeTransactions or ListTransactions. Answers it exactly once, now or later.
    /// </summary>
    /// <param name="token">Comes back with the answer.</param>
    /// <param name="message">The request.</param>
    /// <param name="version">The version the client used.</param>
    /// <param name="withdrawn">Once cancelled, a request that still waits has no effect.</param>
    public void Ask(object token, IRequestMessage message, short version, CancellationToken withdrawn = default) => Step(() =>
    {
        int timeoutMs = message is EndTxnRequest ? _table.Limits.EndPatienceMs : _table.Limits.PatienceMs;
        Serve(new TransactionCall(token, message, version, _table.Now + timeoutMs, withdrawn));
    });

    /// <summary>Gives the coordinator a block of producer ids to hand out.</summary>
    public void AddProducerIds(long first, int count) => Step(() => _producerIds.Add(first, count));

    /// <summary>
    /// Takes a partition's answer to a marker. Without an error, the marker is committed there. UNKNOWN_TOPIC_OR_PARTITION says that the
    /// partition is gone for good.
    /// </summary>
    public void Marked(string transactionalId, long decision, TopicPartition partition, KafkaError error) =>
        Step(() => _ends.OnMarkerResult(transactionalId, decision, partition, error));

    public override long EstimateLiveBytes() => _log.EstimateLiveBytes();

    /// <summary>Makes new commits wait until the hold is released or reaches its time limit. Aborts go on.</summary>
    internal void HoldCommits(CommitHold hold) => Step(() => _gate.Hold(hold));

    internal void ReleaseCommits(CommitHold hold) => Step(() => _gate.Release(hold));

    /// <summary>The last input. Ends any hold on commits, because the next coordinator will not enforce that hold.</summary>
    internal void Stop()
    {
        _gate.Open();
        _table.Memory.EndCounting();
    }

    protected override void FinishLoading() => _log.FinishLoading();

    protected override void CopyState() => _log.CopyState();

    private void Serve(TransactionCall call)
    {
        switch (call.Message)
        {
            case DescribeTransactionsRequest describe: _table.Reply(call, _descriptions.Describe(describe)); return;
            case ListTransactionsRequest list: _table.Reply(call, _descriptions.List(list)); return;
        }

        string id = call.Message switch
        {
            InitProducerIdRequest init => init.TransactionalId ?? "",
            AddPartitionsToTxnRequest { Transactions: [{ } only] } => only.TransactionalId,
            EndTxnRequest end => end.TransactionalId,
            _ => throw new ArgumentException($"{call.Message.ApiKey} is not served by a transaction coordinator", nameof(call)),
        };
        if (id.Length == 0)
        {
            _table.Refuse(call, KafkaError.InvalidRequest);
            return;
        }

        if (!_table.Transactions.TryGetValue(id, out Transaction? transaction))
        {
            if (call.Message is not InitProducerIdRequest) _table.Refuse(call, KafkaError.InvalidProducerIdMapping);
            else if (_table.WhyNoNewId(id) is { } reason) _table.Refuse(call, KafkaError.CoordinatorNotAvailable, reason);
            else transaction = _table.Add(id);
            if (transaction is null) return;
        }

        // Earlier requests for the same id come first.
        if (transaction.Waiting.Count > 0) _table.DeferCall(transaction, call);
        else Serve(transaction, call);
        _table.UpdateTimer(transaction);
    }

    private void Serve(Transaction transaction, TransactionCall call)
    {
        if (call.Withdrawn.IsCancellationRequested)
        {
            _table.Refuse(call, KafkaError.NotCoordinator); // The caller ignores the response.
            return;
        }

        if (transaction.IsWriting)
        {
            _table.DeferCall(transaction, call); // Before checking id and epoch, which this write may change.
            return;
        }

        switch (call.Message)
        {
            case InitProducerIdRequest init: _initialization.Initialize(transaction, call, init); break;
            case AddPartitionsToTxnRequest add: _partitions.Add(transaction, call, add); break;
            case EndTxnRequest end: _ends.End(transaction, call, end); break;
        }
    }

    protected override void FireTimers()
    {
        while (_table.TakeDue() is { } transaction)
        {
            while (transaction.Waiting.TryPeek(out TransactionCall? oldest) && oldest.DeadlineMs <= _table.Now)
            {
                transaction.Waiting.Dequeue();
                _table.Refuse(oldest, KafkaError.ConcurrentTransactions);
            }

            if (transaction.WaitsForRetry && transaction.RetryAtMs <= _table.Now)
            {
                transaction.RetryAtMs = 0;
                _table.ServeWaiting(transaction);
            }

            if (!transaction.IsWriting && transaction.DueMs(_table.Limits) <= _table.Now) HandleTimer(transaction);
            _table.UpdateTimer(transaction);
        }
    }

    /// <summary>
    /// Retries the end of a decided transaction, aborts a transaction that has timed out, or deletes an expired id. While the clock may be
    /// ahead, <c>ExpiryLimit</c> is earlier than now, and an id that has not expired by that limit is kept.
    /// </summary>
    private void HandleTimer(Transaction transaction)
    {
        TransactionImage image = transaction.Image!;
        if (image.IsEnding) _ends.ContinueEnding(transaction);
        else if (image.Status == TransactionStatus.Ongoing) _initialization.Fence(transaction, TransactionImage.NoEpoch);
        else if (image.UpdatedAtMs + _table.Limits.IdExpirationMs > _table.ExpiryLimit()) transaction.KeptToMs = _table.Now + KeepMs;
        else _table.Write(transaction, next: null, (_, _) => { });
    }
}
