using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.World;
using Chronik.Storage;
using Chronik.Transactions;

namespace Chronik.Simulation;

/// <summary>
/// A producer that writes numbered transactions into several partitions, with lost, late and repeated requests. Each transaction must end
/// the same way in all partitions, as its producer was told, and none may stay open.
/// </summary>
internal sealed class TransactionClient(Simulation sim, SimRandom random) : IWorkload
{
    private const string Id = "t";
    private const string Topic = "p";
    private const long RetryMicros = 300_000;
    private const long PatienceMicros = 1_500_000; // For the batches' answers; half of the transaction's timeout.

    private readonly bool _raises = random.Chance(0.5); // True when epochs rise with each transaction (KIP-890).
    private readonly Dictionary<int, bool> _told = []; // For each transaction, true if its producer was told that it is committed.
    private readonly Dictionary<(int Group, long Record), int> _transactionOf = [];
    private readonly int[] _sequences = new int[sim.Topics.GroupsMax];
    private readonly Dictionary<int, long> _loggedTo = []; // The end of the coordinator's log at that time.
    private long _lastProducerId = 100_000 + (1_000_000L * (sim.Former?.Number ?? 0));
    private int _lastLost; // The last transaction of a cluster that a standby has taken over.
    private long _producerId = -1;
    private short _epoch = -1;
    private int _transaction;
    private int _unanswered;
    private bool _stopped;
    private bool _isWatched;

    /// <summary>The group of the coordinator's log.</summary>
    public int LogGroup { get; } = sim.Topics.Of(Topics.TransactionLog)[0].Index;

    /// <summary>The numbers of transactions found committed and aborted.</summary>
    public (int Committed, int Aborted) Found { get; private set; }

    /// <summary>How often a coordinator has ordered markers, repetitions included.</summary>
    public int Decisions { get; private set; }

    /// <summary>How often a coordinator has answered AddPartitionsToTxn. The answer may still be on its way.</summary>
    public int Joins { get; private set; }

    /// <summary>The records of each transaction, except those that a take-over may have torn.</summary>
    public ILookup<int, (Group Group, long Record)> Records =>
        _transactionOf.Where(one => one.Value > _lastLost).ToLookup(one => one.Value, one => (sim.Groups[one.Key.Group], one.Key.Record));

    private bool IsCalm => _stopped || _isWatched || sim.Parameters.CommitsQuickly;

    public long NextProducerId() => ++_lastProducerId;

    public void Begin() => sim.After(random.Between(0, 1_000_000), Initialize);

    public void Stop() => _stopped = true;

    /// <summary>Sends a marker to its partitions' leaders, and returns their answers. It may be lost.</summary>
    public void Send(TransactionMarker marker, LeaderEpoch coordinatorEpoch, Action<TopicPartition, KafkaError> answered)
    {
        Decisions++;
        sim.Used.Add(Feature.Transactions);
        foreach (TopicPartition at in marker.Partitions)
        {
            bool isDeleted = sim.Groups[at.Partition].IsDeleted;
            if (isDeleted || sim.Leader(at.Partition) is not { } leader)
            {
                sim.After(Delay(), () => answered(at, isDeleted ? KafkaError.UnknownTopicOrPartition : KafkaError.LeaderNotAvailable));
                continue;
            }

            LeaderEpoch epoch = leader.View.Epoch;
            void Answer(KafkaError error) => sim.After(Delay(), () => answered(at, error));
            MarkerInFlight wanted = new(marker, coordinatorEpoch, epoch);
            for (int copies = IsCalm ? 1 : random.Next(4) switch { 0 => 0, 1 => 2, _ => 1 }; copies > 0; copies--)
                Deliver(leader.Node, at.Partition, replica => Write(replica, wanted, Answer));
        }
    }

    /// <summary>Decides the open transactions in a standby's copies.</summary>
    public CopiedTransactions FindEnds(NodeStorage storage)
    {
        IReadOnlyList<CopiedTransaction> open = TakeOver.FindOpenTransactions(storage, _ => true);
        TransactionOutcomes outcomes = new();
        foreach (CopiedTransaction one in open) outcomes.Add(one.ProducerId, one.Epoch, NameOf(one), one.LastMarkerMs);
        PartitionId log = sim.Groups[LogGroup].Id;
        CopiedLog.ForEachBatch(storage, log, (in RecordBatchView batch) =>
        {
            foreach (RecordView record in batch.Records())
                if (CoordinatorHost.Read(record) is var (key, value)) outcomes.Read(key, value);
        });
        return new([.. open.Select(one => one with { IsCommitted = outcomes.IsCommitted(one.ProducerId, NameOf(one)) })], [log]);

        TopicPartition NameOf(CopiedTransaction one) => new(Topic, sim.IndexOf(one.Partition));
    }

    /// <summary>
    /// A standby has taken over. Decisions that its copy of the log lacks are lost: such a transaction may have ended in some partitions,
    /// and is aborted in the others.
    /// </summary>
    public void TakenOver(bool hasLostRecords)
    {
        _lastLost = _transaction;
        foreach ((int transaction, long end) in _loggedTo)
            if (end > sim.Groups[LogGroup].Check.CommittedEnd) _told.Remove(transaction);
    }

    public ProgressGoal WatchProgress()
    {
        _isWatched = true;
        int before = _transaction;
        return new ProgressGoal(
            "a new transaction commits", [.. Partitions().Append(LogGroup).Select(group => sim.Groups[group])],
            () => _told.Any(told => told.Key > before && told.Value));
    }

    /// <summary>At the end: no transaction is open or divided, and readers with read_committed get exactly the committed records.</summary>
    public void Check()
    {
        int[] groups = Partitions();
        if (!sim.RunUntil(() => groups.All(group => sim.Leader(group)?.View.Transactions.OpenCount == 0), sim.Parameters.ProgressWithin))
            throw new SimulationFailure("a transaction stays open for ever");
        Dictionary<int, bool> ends = [];
        foreach (int group in groups) Read(group, ends);
        foreach ((int transaction, bool isCommitted) in _told)
        {
            if (ends.TryGetValue(transaction, out bool found) && found != isCommitted)
            {
                throw new SimulationFailure(
                    $"transaction {transaction} is {Word(found)}, and its producer was told that it is {Word(isCommitted)}");
            }
        }

        Found = (ends.Values.Count(end => end), ends.Values.Count(end => !end));
    }

    /// <summary>Reads from another replica where a disk has damaged the log.</summary>
    private void Read(int group, Dictionary<int, bool> ends)
    {
        ReplicaHost leader = sim.Leader(group)!;
        IEnumerable<ReplicaHost> replicas = sim.Nodes.Select(node => node.Replicas[group]).OfType<ReplicaHost>();
        foreach (ReplicaHost replica in replicas.OrderBy(host => host != leader))
        {
            try
            {
                Read(group, replica.View, ends);
                return;
            }
            catch (StorageException damage) when (damage.IsDamage && replica.Node.Disk.IsSuspect)
            {
                // Tries the next replica.
            }
        }
    }

    private void Read(int group, PartitionView view, Dictionary<int, bool> ends)
    {
        Dictionary<long, HashSet<int>> open = [];
        List<(long Record, long Offset)> records = [];
        ImmutableArray<AbortedTransaction> aborted = [.. view.Transactions.AbortedBetween(view.LogStartOffset, view.HighWatermark)];
        view.Log.Walk(view.LogStartOffset, view.HighWatermark, 64 << 10, (in batch) =>
        {
            if (!batch.IsTransactional)
            {
                // Compaction turns committed records into ordinary ones.
                sim.Groups[group].Check.Records.Read(batch.Bytes, records);
                foreach ((long record, _) in records)
                    if (_transactionOf.TryGetValue((group, record), out int committed)) Note(committed, isCommit: true);
                return;
            }

            long producer = batch.ProducerId;
            KafkaOffset at = batch.BaseOffset;
            if (TransactionMarkers.Read(batch) is var (isCommit, _))
            {
                if (!open.Remove(producer, out HashSet<int>? ended)) return;
                if (ended.Count > 1) throw new SimulationFailure($"transactions {string.Join(' ', ended)} end together");
                foreach (int one in ended) Note(one, isCommit);
                if (aborted.Any(known => known.ProducerId == producer && known.LastOffset == at) == isCommit)
                    throw new SimulationFailure($"readers take the transaction of producer {producer} that ends at {at} for the opposite");
                return;
            }

            if (!open.TryGetValue(producer, out HashSet<int>? transactions)) open.Add(producer, transactions = []);
            sim.Groups[group].Check.Records.Read(batch.Bytes, records);
            foreach ((long record, _) in records)
                if (_transactionOf.TryGetValue((group, record), out int one)) transactions.Add(one);
        });

        void Note(int transaction, bool isCommit)
        {
            bool isLost = transaction <= _lastLost && !_told.ContainsKey(transaction);
            if (!ends.TryAdd(transaction, isCommit) && ends[transaction] != isCommit && !isLost)
                throw new SimulationFailure($"transaction {transaction} is torn");
        }
    }

    /// <summary>A topic with versions takes no transactions.</summary>
    private int[] Partitions() =>
        [.. sim.Topics.OfClients.Where(one => one.Topic != Topics.Events).Concat(sim.Topics.Of(Topics.Offsets)).Select(one => one.Index)];

    private void Initialize()
    {
        if (_stopped) return;
        InitProducerIdRequest init = new() { TransactionalId = Id, TransactionTimeoutMs = 3_000 };
        Ask(init, 4, answer =>
        {
            if (answer is not InitProducerIdResponse { ErrorCode: 0 } granted)
            {
                sim.After(RetryMicros, Initialize);
                return;
            }

            (_producerId, _epoch) = (granted.ProducerId, granted.ProducerEpoch);
            Array.Clear(_sequences);
            Open();
        });
    }

    private void Open()
    {
        if (_stopped) return;
        int transaction = ++_transaction;
        _unanswered = 0;
        int[] groups = Partitions();
        if (groups.Length == 0) sim.After(RetryMicros, Open);
        else if (_raises) WriteAll();
        else
            Ask(Add(groups, _producerId, _epoch, verifies: false), 4, answer =>
            {
                if (transaction != _transaction) return;
                if (answer is AddPartitionsToTxnResponse added && ErrorOf(added) == KafkaError.None) WriteAll();
                else sim.After(RetryMicros, Initialize);
            });

        void WriteAll()
        {
            foreach (int group in groups) Produce(group, transaction, _producerId, _epoch, _sequences[group]++);
            if (_isWatched) sim.After(PatienceMicros, () => End(commits: true, transaction));
            else sim.After(random.Chance(0.1) ? 5_000_000 : random.Between(1_000, 400_000), () => End(random.Chance(0.7), transaction));
        }
    }

    /// <summary>Sends a batch once, or twice and much too late. The producer learns from the answer if it arrived in time.</summary>
    private void Produce(int group, int transaction, long producerId, short epoch, int sequence)
    {
        bool isAnswered = false;
        long? key = null;
        _unanswered++;
        for (int copies = random.Chance(0.2) ? 2 : 1; copies > 0; copies--)
        {
            if (sim.Leader(group) is not { } leader) continue;
            Deliver(leader.Node, group, replica =>
            {
                if (replica.View.Transactions.IsOpen(producerId, epoch)) Append(replica, null);
                else
                {
                    KafkaOffset at = replica.View.ConfirmedNow(_raises);
                    Ask(Add([group], producerId, epoch, verifies: !_raises), 5, answer =>
                    {
                        if (answer is AddPartitionsToTxnResponse added && ErrorOf(added) == KafkaError.None)
                            replica.Node.Do(() => Append(replica, at));
                    });
                }
            });
        }

        void Append(ReplicaHost replica, KafkaOffset? confirmedAt)
        {
            if (replica.HasEnded) return;
            RecordBatchBuilder builder = sim.Builder;
            builder.Clear();
            (builder.ProducerId, builder.ProducerEpoch, builder.BaseSequence) = (producerId, epoch, sequence);
            builder.IsTransactional = true;
            key ??= replica.NewKey();
            _transactionOf[(group, key.Value)] = transaction;
            replica.AppendRecord(
                key.Value,
                [],
                result =>
                {
                    if (result.Error != KafkaError.None || isAnswered || transaction != _transaction) return;
                    isAnswered = true;
                    _unanswered--;
                },
                (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0) { ConfirmedAt = confirmedAt });
            (builder.ProducerId, builder.ProducerEpoch, builder.BaseSequence) = (-1, -1, -1);
            builder.IsTransactional = false;
        }
    }

    private void End(bool commits, int transaction)
    {
        if (transaction != _transaction || _stopped) return;
        commits &= _unanswered == 0;
        EndTxnRequest end = new() { TransactionalId = Id, ProducerId = _producerId, ProducerEpoch = _epoch, Committed = commits };
        Ask(end, (short)(_raises ? 5 : 4), answer =>
        {
            if (transaction != _transaction) return;
            if (answer is not EndTxnResponse ended || (KafkaError)ended.ErrorCode is KafkaError.ConcurrentTransactions
                or KafkaError.NotCoordinator or KafkaError.CoordinatorNotAvailable or KafkaError.CoordinatorLoadInProgress)
            {
                sim.After(RetryMicros, () => End(commits, transaction));
                return;
            }

            _transaction++;
            bool isWhole = _unanswered == 0; // Otherwise, records on their way could end up in the next transaction.
            if (ended.ErrorCode == 0)
            {
                if (transaction > _lastLost)
                    (_told[transaction], _loggedTo[transaction]) = (commits, sim.Groups[LogGroup].Check.CommittedEnd);
                if (_raises) (_producerId, _epoch) = (ended.ProducerId, ended.ProducerEpoch);
                if (_raises) Array.Clear(_sequences);
            }

            sim.After(random.Between(0, 50_000), ended.ErrorCode == 0 && (_raises || isWhole) ? Open : Initialize);
        });
    }

    /// <summary>Asks the coordinator, on any node. Null when no answer arrives in time.</summary>
    private void Ask(IRequestMessage request, short version, Action<IResponseMessage?> answered)
    {
        bool isOver = false;
        sim.After(2_000_000, () => Once(null));
        if (sim.Leader(LogGroup) is not { } leader || random.Chance(0.03)) return;

        // Where epochs do not rise, a very late EndTxn would end the next transaction (KAFKA-17754).
        long delay = request is EndTxnRequest && !_raises ? sim.Parameters.DelayMin : Delay();
        sim.After(delay, () =>
        {
            // For the same reason it must not wait for a paused node.
            if (leader.Node.IsPaused && request is EndTxnRequest && !_raises) return;
            leader.Node.Do(() =>
            {
                if (leader.Node.Replicas[LogGroup]?.Leadership.Coordinator is not { } coordinator) sim.After(Delay(), () => Once(null));
                else coordinator.Ask(request, version, SendBack);
            });
        });

        void SendBack(IResponseMessage answer)
        {
            if (answer is AddPartitionsToTxnResponse) Joins++;
            sim.After(Delay(), () => Once(answer));
        }

        void Once(IResponseMessage? answer)
        {
            if (isOver) return;
            isOver = true;
            answered(answer);
        }
    }

    private void Deliver(Node node, int group, Action<ReplicaHost> action) => sim.After(Delay(), () => node.Do(() =>
    {
        if (node.Replicas[group] is { HasEnded: false } replica) action(replica);
    }));

    private void Write(ReplicaHost replica, MarkerInFlight wanted, Action<KafkaError> answered)
    {
        TransactionMarker marker = wanted.Marker;
        byte[] batch = TransactionMarkers.Build(
            marker.ProducerId, marker.ProducerEpoch, marker.IsCommit, wanted.CoordinatorEpoch.Value, marker.DecidedAtMs);
        replica.AppendBytes(batch, result => answered(result.Error), (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0)
        {
            Epoch = wanted.LeaderEpoch,
            Decision = marker.Decision,
            IsRaised = marker.IsRaised,
        });
    }

    // Some messages take as long as several transactions.
    private long Delay() => random.Between(sim.Parameters.DelayMin, sim.Parameters.DelayMax)
        + (!IsCalm && random.Chance(0.05) ? random.Between(0, 3_000_000) : 0);

    private static AddPartitionsToTxnRequest Add(int[] groups, long producerId, short epoch, bool verifies) => new()
    {
        Transactions =
        [
            new()
            {
                TransactionalId = Id, ProducerId = producerId, ProducerEpoch = epoch, VerifyOnly = verifies,
                Topics = [new() { Name = Topic, Partitions = [.. groups] }],
            },
        ],
    };

    private static KafkaError ErrorOf(AddPartitionsToTxnResponse response) =>
        (KafkaError)response.ResultsByTransaction[0].TopicResults[0].ResultsByPartition[0].PartitionErrorCode;

    private static string Word(bool isCommitted) => isCommitted ? "committed" : "aborted";

    private sealed record MarkerInFlight(TransactionMarker Marker, LeaderEpoch CoordinatorEpoch, LeaderEpoch LeaderEpoch);
}
