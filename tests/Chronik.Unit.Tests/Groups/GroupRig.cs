using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups.Tests;

/// <summary>A coordinator with a log and a clock in memory. Writes are committed at once unless <see cref="HoldWrites"/> is set.</summary>
internal sealed class GroupRig
{
    public const string GroupName = "g";

    private readonly Dictionary<int, IResponseMessage> _replies = [];
    private readonly Dictionary<int, string?> _refusals = [];
    private readonly List<CoordinatorWrite> _held = [];
    private readonly HashSet<int> _open = [];
    private readonly Dictionary<byte[], CoordinatorTransaction> _transactions = []; // By the key's array, which is unique.
    private readonly Dictionary<byte[], (long Producer, bool IsCommit)> _markers = [];
    private int _nextToken;
    private int _nextId;

    public GroupRig(GroupLimits? limits = null)
    {
        Limits = limits ?? new GroupLimits { InitialRebalanceDelayMs = 0 };
        Core = NewCore();
        Load();
    }

    public GroupLimits Limits { get; set; }

    public GroupCoordinator Core { get; private set; }

    /// <summary>Of all groups. Members notice a change after a second.</summary>
    public GroupConfig Config { get; set; } = GroupConfig.Default;

    public long Now { get; private set; } = 1_000_000;

    /// <summary>The committed records, in order.</summary>
    public List<CoordinatorRecord> Log { get; } = [];

    /// <summary>The user who sends the requests; null without a login.</summary>
    public string? User { get; set; }

    public bool HoldWrites { get; set; }

    /// <summary>Checks of expressions end only with <see cref="Check"/>.</summary>
    public bool HoldChecks { get; set; }

    /// <summary>Checks of expressions that have not ended.</summary>
    public Queue<ExpressionCheck> Checks { get; } = [];

    /// <summary>The topics that the coordinator knows.</summary>
    public Catalogue Topics { get; private set; } = new(("orders", 4), ("returns", 2));

    public IReadOnlyList<CoordinatorWrite> Held => _held;

    public long? WakeAt { get; private set; }

    /// <summary>Orders to leaders of partitions that the test has not answered.</summary>
    public List<ShareOrder> Orders { get; } = [];

    /// <summary>Requests that the current coordinator has not answered.</summary>
    public IReadOnlySet<int> Open => _open;

    public int Ask(
        IRequestMessage request, short version, string clientId = "c", string host = "/127.0.0.1", Func<string, bool>? maySee = null)
    {
        int token = _nextToken++;
        _open.Add(token);
        Step(() => Core.Ask(token, request, version, new RequestOrigin(clientId, host) { MaySee = maySee, User = User }));
        return token;
    }

    public T Get<T>(IRequestMessage request, short version) where T : IResponseMessage => Reply<T>(Ask(request, version));

    public T Reply<T>(int token) where T : IResponseMessage
    {
        Assert.True(_replies.ContainsKey(token), $"request {token} has not been answered");
        return Assert.IsType<T>(_replies[token]);
    }

    /// <summary>Sends a request of a classic member in its newest version.</summary>
    public int Send(IRequestMessage request) => Ask(request, request switch
    {
        JoinGroupRequest => Requests.JoinV,
        HeartbeatRequest => (short)4,
        _ => Requests.SyncV,
    });

    public IResponseMessage Answer(int token) => _replies[token];

    public bool IsAnswered(int token) => _replies.ContainsKey(token);

    public string? Refusal(int token) => _refusals[token];

    /// <summary>Advances the time, and wakes the coordinator when it asked for it.</summary>
    public void Pass(long ms)
    {
        long until = Now + ms;
        while (WakeAt is long wake && wake <= until)
        {
            Now = Math.Max(Now, wake);
            Step(Core.Tick);
        }

        Now = until;
        Step(Core.Tick);
    }

    /// <summary>What the coordinator wants to know since the last step.</summary>
    public IReadOnlyList<TopicSearch> Searches => Core.Effects.Searches;

    /// <summary>Runs the searches of the last step.</summary>
    public void Search()
    {
        foreach (TopicSearch search in Searches.ToList()) Step(() => Core.Found(search.Find()));
    }

    /// <summary>Runs the oldest check.</summary>
    public void Check() => Step(() => Core.Checked(Checks.Dequeue().Run()));

    public void ChangeTopics(Catalogue topics)
    {
        Topics = topics;
        Step(() => Core.SetTopics(topics));
    }

    /// <summary>The next coordinator's clock is behind the last one's.</summary>
    public void SetClockBack(long ms) => Now -= ms;

    /// <summary>Commits all held writes.</summary>
    public void Commit()
    {
        while (_held.Count > 0)
        {
            CoordinatorWrite last = _held[^1];
            foreach (CoordinatorWrite write in _held) Log.AddRange(write.Records);
            _held.Clear();
            Step(() => Core.Settle(last.Id, KafkaError.None, KafkaOffset.Unknown));
        }
    }

    /// <summary>Commits the oldest held writes.</summary>
    public void CommitSome(int count)
    {
        long last = _held[count - 1].Id;
        foreach (CoordinatorWrite write in _held.Take(count)) Log.AddRange(write.Records);
        _held.RemoveRange(0, count);
        Step(() => Core.Settle(last, KafkaError.None, KafkaOffset.Unknown));
    }

    /// <summary>Fails all held writes.</summary>
    public void Fail(KafkaError error)
    {
        CoordinatorWrite last = _held[^1];
        if (error == KafkaError.NotEnoughReplicasAfterAppend) Log.AddRange(_held.SelectMany(write => write.Records));
        _held.Clear();
        Step(() => Core.Settle(last.Id, error, KafkaOffset.Unknown));
    }

    /// <summary>Restarts with the committed log. Some writes may have reached the log without a report.</summary>
    /// <param name="knowsTopics">False: the coordinator hears of the topics only with <see cref="ChangeTopics"/>.</param>
    public void Restart(int reached = 0, bool knowsTopics = true)
    {
        foreach (CoordinatorWrite write in _held.Take(reached)) Log.AddRange(write.Records);
        _held.Clear();
        _open.Clear();
        Core = NewCore();
        Load(knowsTopics);
    }

    public void Step(Action input)
    {
        Core.Effects.Clear();
        input();
        Take();
    }

    /// <summary>Writes the live state, and deletes everything before it, as CoordinatorLog does.</summary>
    public void Compact()
    {
        int before = Log.Count;
        Shorten();
        Commit();
        Log.RemoveRange(0, before);
    }

    /// <summary>Writes the live state.</summary>
    public void Shorten() => Step(Core.WriteLiveState);

    private void Load(bool knowsTopics = true)
    {
        foreach (CoordinatorRecord record in Log)
        {
            if (_markers.TryGetValue(record.Key, out (long Producer, bool IsCommit) marker))
                Core.EndTransaction(marker.Producer, marker.IsCommit);
            else
                Core.Load(record.Key, record.Value, _transactions.TryGetValue(record.Key, out CoordinatorTransaction known) ? known : null);
        }

        Step(Core.Loaded);
        if (knowsTopics) ChangeTopics(Topics);
    }

    /// <summary>Commits a producer's marker.</summary>
    public void End(long producerId, bool isCommit)
    {
        CoordinatorRecord marker = new(new byte[1], null);
        _markers.Add(marker.Key, (producerId, isCommit));
        Log.Add(marker);
        Step(() => Core.EndTransaction(producerId, isCommit));
    }

    private GroupCoordinator NewCore() =>
        new(Limits, () => new Guid(++_nextId, 0, 0, new byte[8]), () => Now) { ConfigOf = _ => Config };

    private void Take()
    {
        foreach (CoordinatorReply reply in Core.Effects.Replies)
        {
            Assert.True(_replies.TryAdd((int)reply.Token, reply.Response), $"request {reply.Token} was answered twice");
            Assert.True(_open.Remove((int)reply.Token), $"request {reply.Token} was answered after its coordinator was gone");
            _refusals[(int)reply.Token] = reply.Refusal;
        }

        WakeAt = Core.Effects.WakeAtMs;
        Orders.AddRange(Core.Effects.Orders);
        foreach (CoordinatorWrite write in Core.Effects.Writes)
            if (write.Transaction is { } transaction)
                foreach (CoordinatorRecord record in write.Records)
                    _transactions.Add(record.Key, transaction);
        _held.AddRange(Core.Effects.Writes);
        foreach (ExpressionCheck check in Core.Effects.Checks) Checks.Enqueue(check);
        if (!HoldWrites) Commit();
        if (!HoldChecks && Checks.Count > 0) Check();
    }
}

/// <summary>Requests that many tests need.</summary>
internal static class Requests
{
    public const short JoinV = 9;
    public const short SyncV = 5;

    public static JoinGroupRequest JoinOf(
        string memberId = "", string? instance = null, int session = 10_000, int rebalance = 60_000, string type = "consumer",
        string group = GroupRig.GroupName, params (string Name, byte[] Metadata)[] protocols)
    {
        JoinGroupRequest request = new()
        {
            GroupId = group,
            MemberId = memberId,
            GroupInstanceId = instance,
            SessionTimeoutMs = session,
            RebalanceTimeoutMs = rebalance,
            ProtocolType = type,
        };
        if (protocols.Length == 0) protocols = [("range", Subscription("orders"))];
        foreach ((string name, byte[] metadata) in protocols) request.Protocols.Add(new() { Name = name, Metadata = metadata });
        return request;
    }

    public static byte[] Subscription(params string[] topics)
    {
        using KafkaWriter writer = new();
        writer.WriteInt16(0);
        writer.WriteInt32(topics.Length);
        foreach (string topic in topics) writer.WriteString(topic, flexible: false);
        writer.WriteInt32(-1);
        return writer.ToArray();
    }

    public static SyncGroupRequest SyncOf(string memberId, int generation, params (string MemberId, byte[] Assignment)[] assignments)
    {
        SyncGroupRequest request = new() { GroupId = GroupRig.GroupName, MemberId = memberId, GenerationId = generation };
        foreach ((string to, byte[] assignment) in assignments) request.Assignments.Add(new() { MemberId = to, Assignment = assignment });
        return request;
    }

    public static HeartbeatRequest HeartbeatOf(string memberId, int generation, string? instance = null) =>
        new() { GroupId = GroupRig.GroupName, MemberId = memberId, GenerationId = generation, GroupInstanceId = instance };

    public static LeaveGroupRequest LeaveOf(params (string MemberId, string? Instance)[] members)
    {
        LeaveGroupRequest request = new() { GroupId = GroupRig.GroupName };
        foreach ((string id, string? instance) in members) request.Members.Add(new() { MemberId = id, GroupInstanceId = instance });
        return request;
    }

    public static OffsetCommitRequest CommitOf(
        long offset, string memberId = "", int generation = -1, string group = GroupRig.GroupName, string topic = "orders",
        int partition = 0, string? metadata = null, Guid topicId = default, string? instance = null)
    {
        OffsetCommitRequest request = new()
        {
            GroupId = group,
            MemberId = memberId,
            GenerationIdOrMemberEpoch = generation,
            GroupInstanceId = instance,
        };
        OffsetCommitRequest.OffsetCommitRequestTopic named = new() { Name = topic, TopicId = topicId };
        named.Partitions.Add(new() { PartitionIndex = partition, CommittedOffset = offset, CommittedMetadata = metadata });
        request.Topics.Add(named);
        return request;
    }

    public static OffsetFetchRequest FetchOf(
        string group = GroupRig.GroupName, string topic = "orders", int partition = 0, bool stable = false, Guid topicId = default)
    {
        OffsetFetchRequest request = new() { RequireStable = stable };
        OffsetFetchRequest.OffsetFetchRequestGroup asked = new() { GroupId = group, Topics = [] };
        asked.Topics.Add(new() { Name = topic, TopicId = topicId, PartitionIndexes = [partition] });
        request.Groups.Add(asked);
        return request;
    }

    public static KafkaError Join(this GroupRig rig, out JoinGroupResponse response, JoinGroupRequest request, short version = JoinV)
    {
        response = rig.Get<JoinGroupResponse>(request, version);
        return (KafkaError)response.ErrorCode;
    }

    /// <summary>Lets a dynamic member join with a new id. Its join may still wait.</summary>
    public static (string Id, int Token) Enter(
        this GroupRig rig, int session = 10_000, int rebalance = 60_000, params (string, byte[])[] protocols)
    {
        JoinGroupRequest request = JoinOf(session: session, rebalance: rebalance, protocols: protocols);
        JoinGroupResponse first = rig.Get<JoinGroupResponse>(request, JoinV);
        Assert.Equal(KafkaError.MemberIdRequired, (KafkaError)first.ErrorCode);
        request.MemberId = first.MemberId;
        return (first.MemberId, rig.Ask(request, JoinV));
    }

    /// <summary>Makes a stable group with this many members, led by the first. Each one's assignment is its number.</summary>
    public static (string[] Ids, int Generation) Stable(this GroupRig rig, int members, int rebalance = 60_000)
    {
        List<string> ids = new();
        int generation = 0;
        for (int i = 0; i < members; i++)
        {
            (string id, int token) = rig.Enter(rebalance: rebalance);
            ids.Add(id);
            List<int> tokens = new() { token };
            if (i > 0)
            {
                for (int j = 0; j < i; j++) tokens.Add(rig.Ask(JoinOf(ids[j], rebalance: rebalance), JoinV));
            }

            generation = rig.Reply<JoinGroupResponse>(tokens[0]).GenerationId;
            (string, byte[])[] assignments = ids.Select((member, number) => (member, new[] { (byte)number })).ToArray();
            List<int> syncs = ids.Skip(1).Select(member => rig.Ask(SyncOf(member, generation), SyncV)).ToList();
            syncs.Add(rig.Ask(SyncOf(ids[0], generation, assignments), SyncV));
            if (!rig.HoldWrites) Assert.All(syncs, sync => Assert.Equal(0, rig.Reply<SyncGroupResponse>(sync).ErrorCode));
        }

        return (ids.ToArray(), generation);
    }

    public static string StateOf(this GroupRig rig, string group = GroupRig.GroupName) => rig.Describe(group).GroupState;

    public static DescribeGroupsResponse.DescribedGroup Describe(this GroupRig rig, string group = GroupRig.GroupName, short version = 5)
    {
        DescribeGroupsRequest request = new();
        request.Groups.Add(group);
        return rig.Get<DescribeGroupsResponse>(request, version).Groups.Single();
    }

    public static KafkaError Beat(this GroupRig rig, string memberId, int generation, string? instance = null) =>
        (KafkaError)rig.Get<HeartbeatResponse>(HeartbeatOf(memberId, generation, instance), 4).ErrorCode;

    public static KafkaError Commit(this GroupRig rig, OffsetCommitRequest request, short version = 9) =>
        rig.Get<OffsetCommitResponse>(request, version).Code();

    public static KafkaError Code(this OffsetCommitResponse response) => (KafkaError)response.Topics[0].Partitions[0].ErrorCode;

    public static OffsetFetchResponse.OffsetFetchResponsePartitions Only(this OffsetFetchResponse response) =>
        response.Groups.Single().Topics.Single().Partitions.Single();

    public static long Fetch(this GroupRig rig, string group = GroupRig.GroupName, string topic = "orders", int partition = 0) =>
        rig.Get<OffsetFetchResponse>(FetchOf(group, topic, partition), 9).Only().CommittedOffset;
}
