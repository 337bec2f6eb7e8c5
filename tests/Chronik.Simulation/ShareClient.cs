using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Simulation.Deliveries;
using Chronik.Simulation.Services;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>
/// A share group that reads every partition. Its members accept, reject, give back, keep records for too long, or are gone; at the end they
/// accept everything that is left. Every second member takes its locks to the next leader. In runs with shortages or the
/// dispatcher, some responses never leave their node.
/// </summary>
internal sealed class ShareClient(Simulation sim, SimRandom random) : IWorkload
{
    public const string GroupId = "shared";

    private const int Members = 4;
    private const long FetchEvery = 50_000 / Members;

    /// <summary>Begins the group in a run without a coordinator.</summary>
    public static readonly CoordinatorOrder Beginning = new(GroupId, ShareOrderKind.Begin, new LeaderEpoch(1), KafkaOffset.Zero, _ => { });

    private static readonly KafkaOffset Endless = new(long.MaxValue);

    private readonly SimRandom _random = random;

    private readonly ShareTerms _terms = new()
    {
        LockMs = 2_000,
        MaxInFlight = 100,
        ReadsCommitted = random.Chance(0.5),
        BackoffMs = sim.Parameters.HasLetters ? 200 : 0,
        BackoffMaxMs = 1_000,
        OrdersByKey = sim.Parameters.HasOrder,
    };

    private readonly Dictionary<Group, LetterChecker> _letters = [];
    private readonly Dictionary<Group, ShareChecker> _checkers = [];
    private readonly Dictionary<Group, OrderChecker> _orders = [];
    private readonly Dictionary<NodeServices, NodeDispatcher> _dispatchers = [];
    private long _connections;
    private bool _stopped;

    /// <summary>Accepted records, in all partitions.</summary>
    public int Accepted => _checkers.Values.Sum(checker => checker.Accepted);

    /// <summary>With a coordinator, the group reads only the topic that its members subscribe to.</summary>
    private List<Group> Partitions => sim.Members is null ? sim.Topics.OfClients : sim.Topics.Of(Topics.Data);

    public void Begin()
    {
        sim.Topics.ForEach(group => Watch(group, RestoredStartOf(group)));
        sim.Moves.Sent += (source, move) =>
        {
            if (move.Target.Topic != Topics.Data) _letters[source].Sends(move);
        };
        sim.Moves.Arrived += (source, target, in batch) =>
        {
            if (target.Topic != Topics.Data) _letters[source].Arrives(target, batch);
        };
        sim.Repeat(_random, FetchEvery, () => false, FetchAnywhere);
    }

    public void Stop() => _stopped = true;

    public void TakenOver(bool hasLostRecords)
    {
        if (!hasLostRecords) return;
        foreach (Group group in sim.Topics.OfClients) Watch(group, group.Check.Records.LostEnd);
    }

    /// <summary>The queue may wait for a coordinator, a transaction or a dead letter, so it needs all groups.</summary>
    public ProgressGoal WatchProgress()
    {
        Stop();
        Dictionary<Group, long> ends = Partitions.ToDictionary(group => group, group => group.Check.CommittedEnd);
        Dictionary<Group, long> openAtFirst = [];
        return new ProgressGoal(
            "the queue finishes its records", [.. sim.Topics.Living],
            () => ends.Count(one => !HasFinished(one.Key, new KafkaOffset(one.Value))) == 0);

        bool HasFinished(Group group, KafkaOffset end)
        {
            if (CountOpen(group, end) is not { } open) return false;
            openAtFirst.TryAdd(group, open);
            return open <= LeftAfterDeadline(openAtFirst[group]);
        }
    }

    /// <summary>At the end: the group finishes everything, and its start has passed nothing else.</summary>
    public void Check()
    {
        foreach (Group group in Partitions)
        {
            if (!TryFinish(group))
            {
                PartitionView? view = sim.Leader(group.Index)?.View;
                ShareState? state = view?.Shares.Find(GroupId);
                throw new SimulationFailure(
                    $"group {group.Check.Name}: its share group stays at {state?.Start} of {view?.HighWatermark}, "
                    + $"ranges {string.Join(' ', state?.Ranges.Take(5) ?? [])} {sim.Moves.ProblemsOf(group)}");
            }

            if (sim.Parameters.HasLetters && !Topics.Letters.Contains(group.Topic)) _letters[group].Finish();
        }
    }

    /// <summary>Gives a dispatcher's message to the replica. The checks see a lock at the moment at which the leader gives it.</summary>
    public void Carry(ReplicaHost host, ShareInput input)
    {
        if (input is not AcquireShares acquire) host.Replica.HandleShareInput(input);
        else new Fetch(this, host, acquire.Member).Acquire(sim.Leases.IsVoid(host.Node) ? acquire with { Found = [] } : acquire);
    }

    private bool TryFinish(Group group)
    {
        for (long goal = -1; goal != 0;)
        {
            goal = LeftAfterDeadline(CountOpen(group, Endless) ?? 0);
            if (!sim.RunUntil(() => CountOpen(group, Endless) <= goal, sim.Parameters.ProgressWithin)) return false;
        }

        return true;
    }

    /// <summary>A key's records take one commit each. So with order, a deadline is for the commits that fit into half of it.</summary>
    private long LeftAfterDeadline(long open)
    {
        Parameters run = sim.Parameters;
        long commitMicros = (2 * (run.DelayMax + run.FarDelay)) + run.DiskMax;
        long fetchMicros = FetchEvery * Partitions.Count;
        return _terms.OrdersByKey ? Math.Max(0, open - (run.ProgressWithin / 2 / (commitMicros + fetchMicros))) : 0;
    }

    private bool LosesResponse() => sim.Parameters is { ShortageEvery: > 0 } or { HasDispatcher: true } && !_stopped && _random.Chance(0.3);

    /// <summary>The stable records before an offset that are not finished; null without a leader that knows the group.</summary>
    private long? CountOpen(Group group, KafkaOffset end) => sim.Leader(group.Index)?.View is { } view
        ? view.Shares.Find(GroupId)?.CountOpen(view.LogStartOffset, end < view.LastStableOffset ? end : view.LastStableOffset)
        : null;

    /// <summary>The share group has finished the records before it in a lost cluster.</summary>
    private long RestoredStartOf(Group group)
    {
        RestoredPartition? plan = sim.Former?.Plan.Find(group.Id);
        if (plan?.Positions?.ShareStarts is not { } starts || !starts.TryGetValue(GroupId, out long start)) return 0;
        return start < plan.End.Value ? start : plan.Resume.Value;
    }

    private void Watch(Group group, long uncertainTo)
    {
        _checkers[group] = new ShareChecker(group.Check.Name) { UncertainTo = uncertainTo };
        _orders[group] = new OrderChecker(group.Check.Name, _checkers[group], keys: 8 + (sim.Parameters.Seed % 50));
        _letters[group] = new LetterChecker(sim, group) { UncertainTo = uncertainTo };
    }

    private void FetchAnywhere()
    {
        if (Partitions is not [_, ..] partitions) return;
        Group group = _random.Pick(partitions);
        if (sim.Members?.IsShared(group.Id) == false) return;
        _connections++;
        ShareMember member = new($"m{_connections}", _connections) { KeepsLocks = _connections % 2 == 0 };
        if (PickLeader(group) is not { } leader) return;
        if (sim.Parameters.HasDispatcher) DispatcherOf(leader.Node).Fetch(member, partitions, mayLackMemory: !_stopped);
        else new Fetch(this, leader, member).Begin();
    }

    private NodeDispatcher DispatcherOf(Node node)
    {
        if (!_dispatchers.TryGetValue(node.Services!, out NodeDispatcher? dispatcher))
            _dispatchers.Add(node.Services!, dispatcher = new NodeDispatcher(sim, node, _terms, _random));
        return dispatcher;
    }

    private ReplicaHost? PickLeader(Group group)
    {
        ReplicaHost[] leaders = [.. sim.Nodes.Select(node => node.Replicas[group.Index]).Where(host => host is { IsShownAsLeader: true })!];
        return leaders.Length > 0 ? _random.Pick(leaders) : null;
    }

    /// <summary>One request of a member: records, and what becomes of them.</summary>
    private sealed class Fetch(ShareClient client, ReplicaHost host, ShareMember member) : IShareReader
    {
        private readonly SimRandom _random = client._random;
        private readonly ShareChecker _checker = client._checkers[host.Group];
        private readonly LetterChecker _letters = client._letters[host.Group];
        private readonly OrderChecker _order = client._orders[host.Group];
        private IReadOnlyList<ShareRange> _taken = [];

        public void Begin()
        {
            Send(new AwaitShares(GroupId, client._terms, this));
            Later(500_000, () => Send(new WithdrawReader(GroupId, this))); // Has no effect once it has got something.
        }

        public void Offer(KafkaError error, KafkaOffset? from)
        {
            if (from is { } offset) Later(_random.Between(0, 2_000), () => Read(offset, keysFrom: null));
            if (error != KafkaError.UnknownTopicOrPartition || host.Sim.Members is not null) return; // Or the coordinator does that.
            Later(0, () => Send(Beginning));
        }

        void IShareReader.Offer(WantedRecords wanted)
        {
            _order.Offers(host);
            Later(_random.Between(0, 2_000), () => Read(wanted.Ranges[0].First, wanted.KeysFrom));
        }

        private void Read(KafkaOffset from, KafkaOffset? keysFrom)
        {
            if (host.Sim.Leases.IsVoid(host.Node)) return;
            List<FoundBatch> found = [];
            try
            {
                PartitionView view = host.View;
                KafkaOffset limit = client._terms.ReadsCommitted ? view.LastStableOffset : view.HighWatermark;
                if (from < view.Log.LogStartOffset) host.Sim.Store?.Check.Of(host.Group).ReadRange(from, Add);
                else if (from < limit) view.Log.Walk(from, limit, 4 << 10, Add);

                void Add(in RecordBatchView batch)
                {
                    if (batch.NextOffset <= from || batch.BaseOffset >= limit) return;
                    bool isAborted = client._terms.ReadsCommitted && view.Transactions.IsAborted(batch.ProducerId, batch.BaseOffset);
                    bool hasRecords = batch.RecordCount > 0 && !batch.IsControl && !isAborted;
                    BatchKeys? keys = hasRecords && keysFrom < batch.NextOffset ? BatchKeys.Read(batch, keysFrom.Value) : null;
                    found.Add(new(batch.BaseOffset, batch.NextOffset, hasRecords) { Keys = keys, IsHidden = batch.IsControl || isAborted });
                }
            }
            catch (StorageException damage) when (damage.IsDamage && host.Node.Disk.IsSuspect)
            {
                host.Node.Plan(0, () => host.Suspect(damage.Message));
            }

            AcquireShares request = new(GroupId, this, member, found, _random.Next(10) + 1, _random.Chance(0.3), _ => { });
            Acquire(request with { Terms = client._terms });
        }

        public void Acquire(AcquireShares request)
        {
            _checker.Saw(request.Found);
            PendingResponse response = request.Response ?? new();
            request = request with { Found = _order.Saw(request.Found), Response = response };
            Send(request with { Answer = request.Answer + (taken => _taken = taken ?? []) });
            bool isSent = _taken.Count > 0 && !client.LosesResponse();
            _order.Takes(host, _taken);
            _checker.Takes(host, member, _taken, host.Node.Now + (client._terms.LockMs * 1000L), isSent);
            _letters.Delivered(_taken);
            if (_taken.Count == 0) return;
            if (!isSent)
            {
                host.Sim.Used.Add(Feature.UnsentDeliveries);
                if (_random.Chance(0.8)) Later(_random.Between(0, 100_000), Disconnect); // Otherwise the lock expires.
                return;
            }

            response.MarkSent();
            long workTime = _random.Between(0, client._stopped ? 10_000 : 3_000_000);
            if (!member.KeepsLocks)
            {
                Later(workTime, Finish);
                return;
            }

            if (_random.Chance(0.5)) Renew();
            host.Sim.After(workTime, FinishAtPresentLeader);
        }

        /// <summary>Once the renewal is answered, the log has the lock.</summary>
        private void Renew()
        {
            long shortestLock = (long)((client._terms.LockMs - 1) * 1000 * (1 - host.Sim.Parameters.Skew)); // On the fastest clock.
            _checker.Renews(member, _taken, until: host.Sim.Now + shortestLock);
            Send(new AcknowledgeShares(GroupId, member, AnswersOf(AcknowledgeType.Renew), error =>
            {
                if (error == KafkaError.None) _checker.IsRenewed(member);
            }));
        }

        private void FinishAtPresentLeader()
        {
            bool isSameLog = client._checkers[host.Group] == _checker && client.Partitions.Contains(host.Group);
            if (!isSameLog || client.PickLeader(host.Group) is not { } leader) return;
            Fetch moved = new(client, leader, member) { _taken = _taken };
            moved.Later(0, moved.Finish);
        }

        private List<Acknowledgement> AnswersOf(AcknowledgeType type, bool isReturn = false) =>
        [
            .. _taken.Select(range => new Acknowledgement(range.First, range.Next, type)
            {
                Delivery = member.KeepsLocks ? range.Deliveries : default,
                IsReturn = isReturn,
                Exception = member.KeepsLocks ? "it failed" : null,
            }),
        ];

        private void Finish()
        {
            if (!client._stopped && _random.Chance(0.2))
            {
                _checker.EndsRenewed(_taken);
                Disconnect();
                return;
            }

            AcknowledgeType type = client._stopped ? AcknowledgeType.Accept : (AcknowledgeType)(1 + _random.Next(3));
            bool hasOutput = type == AcknowledgeType.Accept && !client._stopped && host.Sim.Consumer is not null && _random.Chance(0.5);
            if (hasOutput) host.Sim.Consumer!.WriteOutput(output => Later(0, () => Acknowledge(type, output)));
            else Acknowledge(type, output: null);
        }

        private void Disconnect()
        {
            _checker.GivesBack(host, member);
            Send(new ReleaseShares(GroupId, member));
        }

        private void Acknowledge(AcknowledgeType type, LogPlace? output)
        {
            bool isReturn = type == AcknowledgeType.Release && member.KeepsLocks && _random.Chance(0.3);
            List<Acknowledgement> all = AnswersOf(type, isReturn);
            _checker.EndsRenewed(_taken);
            if (type != AcknowledgeType.Release) _checker.Tries(all);
            _letters.Acknowledges(all, isAnswered: false);
            _checker.GivesBack(host, member, pause: type == AcknowledgeType.Release ? client._terms.BackoffMs * 1000L : 0);
            if (isReturn) _checker.Returns(host, _taken);
            Send(new AcknowledgeShares(GroupId, member, all, error =>
            {
                if (error != KafkaError.None || type == AcknowledgeType.Release || host.HasEnded) return;
                host.Sim.Used.Add(Feature.Shares);
                _checker.Finishes(all);
                if (client._terms.OrdersByKey) Later(0, () => _order.RequireNoSleeper(host));
                if (output is { } written) host.Sim.Store!.Check.Consistency.Accepted(new(host.Group, all[0].First.Value), written);
                _letters.Acknowledges(all, isAnswered: true);
            })
            { Terms = client._terms });
        }

        private void Send(ShareInput input) => host.Input(() =>
        {
            host.Replica.HandleShareInput(input);
            _checker.Verify(host);
        });

        private void Later(long delay, Action action) => host.Node.Plan(delay, () =>
        {
            if (!host.HasEnded) action();
        });
    }
}
