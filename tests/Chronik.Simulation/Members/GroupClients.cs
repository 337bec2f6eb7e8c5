using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Members;

/// <summary>
/// A consumer group, a share group and a streams group. Their members join, leave, crash, hang and miss answers, while an administrator
/// changes their topics. In half of the runs some consumers use the classic protocol, so that their group changes its kind again and again.
/// </summary>
internal sealed class GroupClients : IWorkload
{
    public const string Orders = "orders";
    public const string Returns = "returns";
    public const string Changelog = "changelog";
    public const int SessionMs = 3_000;
    public const int RebalanceMs = 2_000;

    /// <summary>A calm group must be stable within this time: some sessions, and about a hundred heartbeats of each member.</summary>
    private const long StableWithin = 20_000_000;

    private static readonly GroupTimings Timings = new() { SessionTimeoutMs = SessionMs, AssignmentIntervalMs = 400 };

    public static readonly GroupConfig Config = new()
    {
        Consumer = Timings,
        Share = Timings,
        Streams = Timings,
        StreamsStandbyReplicas = 1,
        StreamsInitialRebalanceDelayMs = 500,
    };

    private readonly Simulation _sim;
    private readonly List<Func<SimMember>> _starts = []; // Each starts the next process in the place of a member.
    private readonly List<SimMember> _members = [];
    private readonly int _logGroup;
    private int _ids;
    private long _offsets;
    private long _lastCommitted;
    private long _wantedOffset;

    public GroupClients(Simulation sim, SimRandom random)
    {
        _sim = sim;
        _logGroup = sim.Topics.Of(World.Topics.GroupLog)[0].Index;
        Random = random;
        IsMixed = random.Chance(0.5);
        Checker = new GroupChecker(this);
        for (int i = 0; i < 4; i++)
        {
            string? instance = i == 0 && !IsMixed ? "instance" : null;
            string process = $"process{i / 2}";
            _starts.Add(() => IsMixed && (sim.Now == 0 || random.Chance(0.8))
                ? new SimClassicConsumer(this)
                : new SimConsumer(this, instance));
            _starts.Add(() => new SimStreamsThread(this, process));
            if (i < 2) _starts.Add(() => new SimShareMember(this));
        }
    }

    public SimRandom Random { get; }

    public GroupChecker Checker { get; }

    public bool IsMixed { get; }

    /// <summary>True once members make no more mistakes, and no message is lost.</summary>
    public bool IsCalm { get; private set; }

    public bool WantsCommits => !IsCalm || _lastCommitted < _wantedOffset;

    public IEnumerable<SimMember> Running => _members.Where(member => !member.HasEnded);

    /// <summary>The topics as clients see them: those of the controller.</summary>
    public ITopicCatalogue Topics { get; private set; } = MetadataImage.Empty;

    /// <summary>The end of the newest metadata that a coordinator has used.</summary>
    public KafkaOffset TopicsKnownTo { get; set; } = KafkaOffset.Zero;

    /// <summary>Classic members know topics only by name, so they read none that is deleted and created again.</summary>
    public List<string> Subscription => IsMixed ? [Orders] : [Orders, Returns];

    public Guid NewId() => new(++_ids, 0, 0, new byte[8]);

    public long Delay() => Random.Between(200, 20_000);

    public void After(long delay, Action action) => _sim.After(delay, action);

    public bool IsShared(PartitionId partition) =>
        Running.Any(member => member is SimShareMember && member.Owned.ContainsKey(new Work(partition.Topic.Value, partition.Partition)));

    public void Begin()
    {
        _members.AddRange(_starts.Select(start => start()));
        foreach (SimMember member in _members) After(Random.Between(0, 2_000_000), member.Turn);
        Repeat(250_000, Administer);
        Repeat(Random.Logarithmic(300_000, 1_500_000), () => Replace(Random.Next(_members.Count)));
        Repeat(4_000_000, () => OnCoordinator(Checker.Replay));
    }

    public void Stop() => (IsCalm, _wantedOffset) = (true, 0);

    /// <summary>Members need the metadata, and the share group its partitions.</summary>
    public ProgressGoal WatchProgress()
    {
        IsCalm = true;
        _wantedOffset = _offsets + 1;
        return new ProgressGoal(
            "the groups become stable and commit an offset", [.. _sim.Topics.Living], () => !WantsCommits && FindUnstable() is null);
    }

    /// <summary>At the end: the members share all work, also after one of each group has left, and the offsets are there.</summary>
    public void Check()
    {
        RequireStable(_sim.Parameters.ProgressWithin, "after all faults have stopped");
        foreach (SimMember member in Running.DistinctBy(member => member.GroupId).ToList()) member.End(leaves: true);
        RequireStable(StableWithin, "after a member has left");
        bool hasOffsets = false;
        Repeat(500_000, () =>
        {
            if (!hasOffsets) Send(GroupChecker.FetchAll(), 9, answer => hasOffsets |= Checker.HasOffsets(answer));
        });
        if (!_sim.RunUntil(() => hasOffsets, StableWithin)) throw new SimulationFailure("the consumer group's offsets cannot be read");
    }

    /// <summary>Asks a node that believes to be the coordinator. The answer is null after a refusal, or when it is late.</summary>
    public void Send(IRequestMessage request, short version, Action<IResponseMessage?> answered)
    {
        bool isOver = false;
        After(request is JoinGroupRequest or SyncGroupRequest ? 2 * RebalanceMs * 1_000 : 500_000, () => Once(null));
        if (IsLost()) return;
        OnCoordinator(host =>
        {
            Action<IResponseMessage> check = Checker.Asks(host, request, version);
            host.Ask(request, version, answer =>
            {
                check(answer);
                if (!IsLost()) After(Delay(), () => Once(answer));
            });
        }, refused: () => After(Delay(), () => Once(null)));

        void Once(IResponseMessage? answer)
        {
            if (isOver) return;
            isOver = true;
            answered(answer);
        }

        bool IsLost() => !IsCalm && Random.Chance(0.04);
    }

    /// <summary>Commits an offset, late, with the epoch that the member has now.</summary>
    public void Commit(SimMember member)
    {
        if (Topics.FindTopic(Orders) is not { } orders) return;
        int[] partitions = [.. member.Owned.Keys.Where(work => work.Topic == orders.Id.Value).Select(work => work.Partition)];
        if (partitions.Length == 0) return;
        OffsetCommitRequest request = GroupChecker.CommitOf(member.Id, member.Epoch, Random.Pick(partitions));
        After(Random.Between(0, 2_000_000), () => OnCoordinator(host =>
        {
            _sim.Used.Add(Feature.Groups);
            long offset = ++_offsets;
            request.Topics[0].Partitions[0].CommittedOffset = offset;
            Action<IResponseMessage> check = Checker.Asks(host, request, 9);
            host.Ask(request, 9, answer =>
            {
                check(answer);
                bool isCommitted = answer is OffsetCommitResponse { Topics: [{ Partitions: [{ ErrorCode: 0 }] }] };
                if (isCommitted) _lastCommitted = Math.Max(_lastCommitted, offset);
            });
        }));
    }

    /// <param name="refused">Called when the node has no lease. A real one answers NOT_COORDINATOR at once.</param>
    private void OnCoordinator(Action<GroupHost> action, Action? refused = null)
    {
        GroupHost[] hosts =
            [.. _sim.Nodes.Select(node => node.Replicas[_logGroup]?.Leadership.Coordinator).OfType<GroupHost>()];
        if (hosts.Length == 0) return;
        GroupHost host = Random.Pick(hosts);
        host.Later(Delay(), () =>
        {
            if (host.Serves) action(host);
            else refused?.Invoke();
        });
    }

    private void Repeat(long mean, Action action) => _sim.Repeat(Random, mean, () => false, action);

    /// <summary>A process ends, and another one takes its place after a while.</summary>
    private void Replace(int place)
    {
        if (IsCalm || _members[place].HasEnded) return;
        _members[place].End(leaves: Random.Chance(0.7));
        _members[place] = _starts[place]();
        After(Random.Logarithmic(50_000, 3_000_000), _members[place].Turn);
    }

    /// <summary>Creates the topics, the changelog with as many partitions as the orders. Changes them until the run is calm.</summary>
    private void Administer()
    {
        if (_sim.Leader(0) is not { } controller) return;
        if (controller.Metadata!.Image.Topics.ContainsKey(Orders)) Topics = controller.Metadata.Image;
        if (NextTopicChange() is { } command) controller.Node.Do(() => controller.Commands.Submit(command));
    }

    private MetadataCommand? NextTopicChange()
    {
        int orders = Topics.FindTopic(Orders)?.PartitionCount ?? 0;
        int? changelog = Topics.FindTopic(Changelog)?.PartitionCount;
        if (orders == 0) return Create(Orders, 4);
        if (changelog is null) return Create(Changelog, orders);
        if (changelog != orders) return new DeleteTopics([TopicReference.ByName(Changelog)]);
        if (IsCalm) return null;
        if (Random.Chance(0.03)) return new CreatePartitions([new MorePartitions(Orders, Math.Min(orders + 1, 9))]);
        if (!Random.Chance(0.1)) return null;
        return Topics.FindTopic(Returns) is null ? Create(Returns, 2) : new DeleteTopics([TopicReference.ByName(Returns)]);

        static CreateTopics Create(string name, int partitions) => new([new NewTopic { Name = name, PartitionCount = partitions }]);
    }

    private void RequireStable(long within, string when)
    {
        for (long end = _sim.Now + within; FindUnstable() is { } group; _sim.RunFor(100_000))
        {
            if (_sim.Now < end) continue;
            IEnumerable<SimMember> members = Running.Where(member => member.GroupId == group);
            throw new SimulationFailure($"the members of {group} do not share its work {when}: {string.Join("; ", members)}");
        }
    }

    /// <summary>A group whose members do not have all of its work, and nothing else. Null if there is none.</summary>
    private string? FindUnstable()
    {
        if (Topics.FindTopic(Orders) is not { } orders) return SimConsumer.Group;
        IEnumerable<Work> tasks = Enumerable.Range(0, orders.PartitionCount).SelectMany(
            partition => (Work[])[new(Guid.Empty, partition), new(Guid.Empty, partition, IsStandby: true)]);
        if (!Has(SimConsumer.Group, Subscription.SelectMany(PartitionsOf))) return SimConsumer.Group;
        if (!Has(SimStreamsThread.Group, tasks)) return SimStreamsThread.Group;
        HashSet<Work> shared = [.. PartitionsOf(World.Topics.Data)];
        bool eachHasAll = Running.OfType<SimShareMember>().All(member => shared.SetEquals(member.Owned.Keys));
        return eachHasAll && Has(ShareClient.GroupId, shared) ? null : ShareClient.GroupId;

        bool Has(string group, IEnumerable<Work> all) =>
            Running.Where(member => member.GroupId == group).SelectMany(member => member.Owned.Keys).ToHashSet().SetEquals(all);

        IEnumerable<Work> PartitionsOf(string name) =>
            Topics.FindTopic(name) is { } topic ? Enumerable.Range(0, topic.PartitionCount).Select(i => new Work(topic.Id.Value, i)) : [];
    }
}
