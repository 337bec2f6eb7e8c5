using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Operations;

/// <summary>
/// The operators' commands, on any node: show the status, and demote, drain, remove and balance brokers. Thread-safe. The metadata records
/// each change, so it continues when nodes fail. The commands are idempotent.
/// </summary>
internal sealed class ClusterOperator
{
    private const int TroublesShown = 100;

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(10);
    // How long to wait for one node. Without its answer, the status omits the facts that no other node knows.
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    private readonly ControllerSetup _setup;
    private readonly CommandRouter _router;
    private readonly PartitionLocator _locator;
    private readonly Task<IActorRef> _controller;
    private readonly Func<string?> _address;

    internal ClusterOperator(
        ControllerSetup setup, CommandRouter router, PartitionLocator locator, Task<IActorRef> controller, Func<string?> address)
    {
        _setup = setup;
        _router = router;
        _locator = locator;
        _controller = controller;
        _address = address;
        Unfit = new UnfitNodes(setup, locator);
        Offline = new OfflinePartitions(setup.Published, setup.Node.Peers.Leaders, locator);
    }

    internal UnfitNodes Unfit { get; }

    internal OfflinePartitions Offline { get; }

    private MetadataImage Image => _setup.Published.Image;

    private NodeId Self => _setup.Node.Self;

    /// <summary>The status of the cluster. Nodes that do not answer within 2 s are described by the data of the other nodes.</summary>
    public Task<ClusterStatus> DescribeAsync() => DescribeAsync(topic: null);

    /// <inheritdoc cref="DescribeAsync()"/>
    /// <param name="topic">The only topic whose partitions are counted and listed; null for all.</param>
    internal async Task<ClusterStatus> DescribeAsync(string? topic)
    {
        bool isStarting = !_setup.Published.IsLoaded; // Read first, so that an old image never counts as loaded.
        MetadataImage image = Image;
        Task<BalancerAnswer?> balancer = AskBalancerAsync(BalancerCommand.Describe);
        Task<QuorumStatus?> quorum = DescribeQuorumAsync();
        Dictionary<NodeId, Task<NodeDescribed?>> asked = image.Brokers.Keys.ToDictionary(node => node, FactsOfAsync);
        Dictionary<NodeId, NodeDescribed?> facts = [];
        foreach ((NodeId node, Task<NodeDescribed?> answer) in asked) facts[node] = await answer.ConfigureAwait(false);
        BalancerAnswer? balance = await balancer.ConfigureAwait(false);

        LostMajorities lost = new(image, _setup, facts);
        Census census = new(image, image.Topics.Values, _locator, _setup, lost);
        Census shown = topic is null
            ? census
            : new Census(image, image.Topics.Values.Where(candidate => candidate.Name == topic), _locator, _setup, lost);
        ILookup<NodeId, StuckReplica> stuck = image.Brokers.Values.Any(broker => broker.IsDraining)
            ? Balancer.Plan(image, LocalBalancerInput()).Stuck.ToLookup(replica => replica.Broker)
            : Array.Empty<StuckReplica>().ToLookup(replica => replica.Broker);
        List<RestoreStatus> restores = RestoreStatus.ByTopic(facts.Values.SelectMany(known => known?.Restores ?? []));
        return new ClusterStatus
        {
            ClusterId = image.ClusterId,
            Level = image.Level,
            AnsweredBy = Self,
            Controller = _router.Controller,
            Problem = _setup.Node.Storage.Identity.NeedsMigration
                ? $"node {Self} waits to migrate its data directory; its log says for which nodes"
                : lost.ExplainController(_setup.Watch.Problem),
            Quorum = await quorum.ConfigureAwait(false),
            Nodes =
            [
                .. image.Brokers.Values.OrderBy(broker => broker.Id.Value).Select(
                    broker => Describe(broker, image, facts[broker.Id], census, stuck[broker.Id].Count())),
            ],
            Partitions = shown.Counts,
            UnderReplicated = [.. shown.Troubles.Select(Explain)],
            Moves = balance?.Moves ?? census.Moves,
            Balancer = balance?.Status,
            Transfers = [.. facts.Values.Where(known => known is not null).SelectMany(known => known!.Transfers)],
            Backup = BackupStatus.Aggregate(
                facts.Values.Select(known => known?.Backup), image, RemoteConfigs.Uncopied(image, Self, _setup.Settings)),
            Restores = restores,
            AtRisk = [.. new TopicRisks(image, _setup.Settings).All().Where(risk => topic is null || risk.Topic == topic)],
            IsStarting = isStarting,
        };

        PartitionTrouble Explain(PartitionTrouble trouble) =>
            trouble.Reason == PartitionHealth.NoLeader && restores.Exists(restore => restore.Topic == trouble.Topic)
                ? trouble with { Reason = "its topic is being restored" }
                : trouble;
    }

    /// <summary>Drains a broker, ends a drain, or drains and removes a broker.</summary>
    /// <param name="node">The broker.</param>
    /// <param name="drains">False ends a drain, and cancels the moves away from the broker.</param>
    /// <param name="thenRemove">Removes the broker when it is empty. It is then told to stop.</param>
    /// <param name="asStandby">Makes the broker a standby with a replica of every partition.</param>
    /// <returns>
    /// An error with its reason when nothing has changed. Ending a drain can also succeed while some moves could not be cancelled; then the
    /// error lists them.
    /// </returns>
    /// <exception cref="TimeoutException">There is no controller, or it did not answer.</exception>
    /// <exception cref="MetadataAppendException">The result is unknown.</exception>
    public async Task<ItemResult> DrainAsync(NodeId node, bool drains, bool thenRemove = false, bool asStandby = false)
    {
        DrainBroker drain = new(node, drains) { ThenRemove = thenRemove, AsStandby = asStandby };
        ItemResult result = await SubmitOneAsync(drain).ConfigureAwait(false);
        if (drains || result.Error != KafkaError.None) return result;
        List<Reassignment> leaving =
        [
            .. from topic in Image.Topics.Values
               from partition in topic.Partitions.Select((partition, i) => (Image: partition, Number: i))
               where partition.Image.Removing.Contains(node)
               // A move that only removes a replica cannot be cancelled. If the drain began it, the balancer adds the replica again.
               where !partition.Image.Adding.IsEmpty || !ReplicationFactors.HasFollowedGrowth(Image, topic)
               select new Reassignment(topic.Name, partition.Number, Target: null), // A null target cancels the move.
        ];
        if (leaving.Count == 0) return result;
        CommandDone cancellation = await _router.SubmitAsync(new AlterReassignments(leaving), CommandTimeout).ConfigureAwait(false);
        return CancellationResult(node, leaving, cancellation.Results);
    }

    /// <summary>The result of cancelling moves. Moves that have ended, or whose topic is deleted, count as cancelled.</summary>
    internal static ItemResult CancellationResult(NodeId node, IReadOnlyList<Reassignment> moves, IReadOnlyList<ItemResult> results)
    {
        List<int> failed =
        [
            .. Enumerable.Range(0, moves.Count).Where(i => results[i].Error
                is not (KafkaError.None or KafkaError.NoReassignmentInProgress or KafkaError.UnknownTopicOrPartition)),
        ];
        if (failed.Count == 0) return new ItemResult(KafkaError.None, null);
        IEnumerable<string> why = failed.Take(3).Select(i => $"{moves[i].Topic}-{moves[i].Partition}: {results[i].Message}");
        return new ItemResult(
            results[failed[0]].Error,
            $"Broker {node} may be used again, but {failed.Count} of its partitions still leave it: {string.Join("; ", why)}");
    }

    /// <exception cref="TimeoutException">There is no controller, or it did not answer.</exception>
    /// <exception cref="MetadataAppendException">The result is unknown.</exception>
    internal Task<ItemResult> DemoteAsync(DemoteBroker demote) => SubmitOneAsync(demote);

    /// <summary>Raises the cluster's feature level.</summary>
    /// <exception cref="TimeoutException">There is no controller, or it did not answer.</exception>
    /// <exception cref="MetadataAppendException">The result is unknown.</exception>
    public Task<ItemResult> RaiseLevelAsync(int level, bool validateOnly) => SubmitOneAsync(new ChangeLevel(level, validateOnly));

    /// <exception cref="TimeoutException">There is no controller, or it did not answer.</exception>
    /// <exception cref="MetadataAppendException">The result is unknown.</exception>
    internal Task<ItemResult> ChangeFactorAsync(ChangeReplicationFactor change) => SubmitOneAsync(change);

    /// <summary>The balancer's plan, and the reason if it does not carry it out.</summary>
    public async Task<PlannedBalance> PlanAsync()
    {
        BalancerPlan plan = Balancer.Plan(Image, LocalBalancerInput());
        BalancerAnswer? balance = await AskBalancerAsync(BalancerCommand.Describe).ConfigureAwait(false);
        return new PlannedBalance(plan, balance?.Status.Reason);
    }

    /// <summary>Balances the cluster, even if the balancer is off or was stopped.</summary>
    public Task<ItemResult> BalanceAsync() => CommandBalancerAsync(BalancerCommand.Start);

    /// <summary>
    /// Cancels all moves. The balancer then rests until it is asked to start, or until another node becomes the controller.
    /// </summary>
    public Task<ItemResult> CancelMovesAsync() => CommandBalancerAsync(BalancerCommand.Stop);

    private async Task<ItemResult> CommandBalancerAsync(BalancerCommand command)
    {
        ThrowWithoutController();
        return await AskBalancerAsync(command).ConfigureAwait(false) switch
        {
            null => throw new TimeoutException("there is no controller, or it does not answer"),
            { Refused: { } reason } => new ItemResult(KafkaError.InvalidRequest, reason),
            _ => new ItemResult(KafkaError.None, null),
        };
    }

    private async Task<ItemResult> SubmitOneAsync(MetadataCommand command)
    {
        ThrowWithoutController();
        return (await _router.SubmitAsync(command, CommandTimeout).ConfigureAwait(false)).Results[0];
    }

    /// <summary>Fails at once when the controller has been missing for long.</summary>
    private void ThrowWithoutController()
    {
        if (_setup.Watch.Problem is { } problem) throw new TimeoutException(problem);
    }

    private BalancerInput LocalBalancerInput() => new()
    {
        Down = Image.Brokers.Keys.Where(node => !_setup.Node.Peers.IsAlive(node)).ToDictionary(node => node, _ => TimeSpan.Zero),
        MaxReplicasPerBroker = _setup.Settings.MaxPartitionsPerBroker,
        Settings = _setup.Settings,
    };

    private NodeStatus Describe(BrokerImage broker, MetadataImage image, NodeDescribed? facts, Census census, int stuck)
    {
        bool isReachable = _setup.Node.Peers.IsAlive(broker.Id);
        bool isStopping = _setup.Node.Peers.IsStopping(broker.Id);
        BrokerEndpoint kafka = broker.Endpoints[0];
        return new NodeStatus
        {
            Id = broker.Id,
            State = StateOf(broker, isReachable, isStopping),
            IsLive = broker.IsLive,
            IsReachable = isReachable,
            IsDraining = broker.IsDraining,
            IsLeaving = broker.IsLeaving,
            IsStopping = isStopping,
            Rack = broker.Rack,
            DataCenter = broker.DataCenter,
            Kafka = $"{kafka.Host}:{kafka.Port}",
            Akka = AkkaAddressOf(broker.Id),
            Version = facts?.Version,
            NewestLevel = broker.Protocol.Max,
            Leaders = census.LeadersOf(broker.Id),
            PreferredLeaders = image.PreferredCounts.GetValueOrDefault(broker.Id),
            Replicas = image.ReplicaCounts.GetValueOrDefault(broker.Id),
            Stuck = stuck,
            Disk = facts?.Disk,
            DiskProblem = isReachable ? _setup.Node.Fitness.Of(broker.Id).Disk?.Problem : null,
            Standby = facts?.Standby,
            IsDemoted = broker.IsDemoted,
            Unfit = Unfit.Describe(image, broker),
        };
    }

    private static string StateOf(BrokerImage broker, bool isReachable, bool isStopping)
    {
        if (broker.IsLeaving) return "leaving";
        if (broker.IsStandby) return "standby";
        if (broker.IsDraining) return "draining";
        if (!broker.IsLive) return "down";
        if (!isReachable) return "unreachable";
        return isStopping ? "stopping" : "live";
    }

    private string? AkkaAddressOf(NodeId node)
    {
        if (node == Self) return _address();
        return _setup.Others.Find(node)?.Address is { } akka ? $"{akka.Host}:{akka.Port}" : null;
    }

    private async Task<QuorumStatus?> DescribeQuorumAsync()
    {
        try
        {
            QuorumState state = await _router.DescribeQuorumAsync().WaitAsync(AnswerTimeout).ConfigureAwait(false);
            if (!state.Leader.IsSome) return null;
            return new QuorumStatus(state.Leader, state.Epoch.Value, [.. state.Voters.Select(Voter), .. state.Observers.Select(Observer)]);

            QuorumMemberStatus Voter(QuorumReplica member) => new(member.Node, IsVoter: true, Lag(member));
            QuorumMemberStatus Observer(QuorumReplica member) => new(member.Node, IsVoter: false, Lag(member));
            long Lag(QuorumReplica member) =>
                member.LogEndOffset.Value < 0 ? -1 : Math.Max(0, state.HighWatermark.Value - member.LogEndOffset.Value);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    private async Task<NodeDescribed?> FactsOfAsync(NodeId node)
    {
        if (node != Self)
            return await _router.AskNodeAsync(node, DescribeNode.Instance, AnswerTimeout).ConfigureAwait(false) as NodeDescribed;
        try
        {
            IActorRef controller = await _controller.WaitAsync(AnswerTimeout).ConfigureAwait(false);
            return await controller.Ask<NodeDescribed>(DescribeNode.Instance, AnswerTimeout).ConfigureAwait(false);
        }
        catch (Exception e) when (e is TimeoutException or AskTimeoutException)
        {
            return null;
        }
    }

    private async Task<BalancerAnswer?> AskBalancerAsync(BalancerCommand command)
    {
        try
        {
            BalancerRequest request = new(command);

            // A status does without the balancer's part, but Start and Stop wait for a controller like other commands.
            object? answer = command == BalancerCommand.Describe
                ? await _router.AskControllerAsync(request, AnswerTimeout).ConfigureAwait(false)
                : await _router.AskUntilAnsweredAsync(_ => request, CommandTimeout).ConfigureAwait(false);
            return answer as BalancerAnswer;
        }
        catch (Exception e) when (e is TimeoutException or AskTimeoutException)
        {
            return null;
        }
    }

    /// <summary>Counts all partitions in one pass.</summary>
    private sealed class Census
    {
        private readonly Dictionary<NodeId, int> _leaders = [];
        private readonly List<PartitionTrouble> _troubles = [];
        private readonly List<MoveStatus> _moves = [];

        public Census(
            MetadataImage image, IEnumerable<TopicImage> topics, PartitionLocator locator, ControllerSetup setup, LostMajorities lost)
        {
            List<TopicImage> sorted = [.. topics.OrderBy(topic => topic.Name, StringComparer.Ordinal)];
            int all = 0;
            int underReplicated = 0;
            int leaderless = 0;
            foreach (TopicImage topic in sorted)
            {
                for (int i = 0; i < topic.Partitions.Length; i++)
                {
                    all++;
                    PartitionImage partition = topic.Partitions[i];
                    PartitionLocation where = locator.Locate(image, topic.Id, i)!;
                    if (where.Leader.IsSome) _leaders[where.Leader] = _leaders.GetValueOrDefault(where.Leader) + 1;
                    else leaderless++;
                    PartitionHealth health = PartitionHealth.Of(
                        where, partition, () => TopicConfigs.Parse(image, topic, setup.Node.Self, setup.Settings).MinInsyncReplicas,
                        setup.Node.Peers.IsAlive);
                    bool lacksReplicas = partition.Target.Length < topic.WantedFactor;
                    if (health.OutOfSync.Count > 0 || lacksReplicas) underReplicated++;
                    if (partition.IsMoving)
                    {
                        _moves.Add(new MoveStatus(
                            topic.Name, i, partition.Origin, partition.Target, Fraction: null, RecordsLeft: -1, SecondsLeft: null));
                    }

                    string? why = health.Problem switch
                    {
                        PartitionProblem.Leaderless => lost.Explain(new PartitionId(topic.Id, i), partition.Origin) ?? health.Why,
                        >= PartitionProblem.UnderReplicated => health.Why,
                        _ => lacksReplicas ? $"it returns to {topic.WantedFactor} replicas when there are enough brokers" : null,
                    };
                    if (why is not null) _troubles.Add(new PartitionTrouble(topic.Name, i, where.Leader, where.Replicas, where.Isr, why));
                }
            }

            Counts = new PartitionCounts(sorted.Count, all, underReplicated, leaderless, _moves.Count);
        }

        public PartitionCounts Counts { get; }

        /// <summary>The worst ones: those without a leader, and the users' topics before the internal ones.</summary>
        public IReadOnlyList<PartitionTrouble> Troubles =>
        [
            .. _troubles.OrderBy(trouble => trouble.Leader.IsSome)
                .ThenBy(trouble => TopicNames.IsInternal(trouble.Topic))
                .Take(TroublesShown),
        ];

        public IReadOnlyList<MoveStatus> Moves => _moves;

        public int LeadersOf(NodeId node) => _leaders.GetValueOrDefault(node);
    }
}
