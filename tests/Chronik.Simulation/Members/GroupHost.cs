using Chronik.Groups;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Simulation.Members;

/// <summary>Runs the coordinator of groups. Its topics are those of the node's metadata, which may be late.</summary>
internal sealed class GroupHost : CoordinatorHost
{
    private const long TopicsEvery = 50_000;
    private const long ShareRequestTimeout = 1_000_000;

    private static readonly RequestOrigin Origin = new("simulated", "/127.0.0.1");

    private readonly GroupClients _clients;
    private readonly GroupCoordinator _core;
    private long _wakeAtMs = long.MaxValue;

    public GroupHost(ReplicaHost replica, GroupClients clients)
        : base(replica)
    {
        _clients = clients;
        _core = Load();
        Step(_core.Loaded);
        clients.Checker.Verify(this);
        Later(0, FollowTopics);
    }

    /// <summary>Null until the node knows as much as the coordinators before this one.</summary>
    public ITopicCatalogue? Topics { get; private set; }

    /// <summary>The number of the last write.</summary>
    public long Writes { get; private set; }

    /// <summary>Rises whenever a group may have changed. To describe the groups takes most of the time of a run.</summary>
    public long Changes { get; private set; }

    public bool HasFailedWrites { get; private set; }

    /// <summary>
    /// True if the leaders' last answer to this coordinator has refused the new share group, on a node that lacked memory. Only then may
    /// the coordinator refuse the group's members.
    /// </summary>
    public bool IsRefusedForMemory { get; private set; }

    /// <summary>A node passes requests on only while its lease holds.</summary>
    public bool Serves => !HasEnded && Replica.Replica.Lease.IsValid;

    public override void Ask(IRequestMessage request, short version, Action<IResponseMessage> answered)
    {
        if (request is JoinGroupRequest) Changes++; // An empty group becomes classic without a write.
        Step(() => _core.Ask(Await(answered), request, version, Origin));
    }

    /// <summary>For requests that are answered at once.</summary>
    public IResponseMessage Get(IRequestMessage request)
    {
        IResponseMessage? answer = null;
        Ask(request, 0, response => answer = response);
        return answer!;
    }

    /// <summary>Returns how another coordinator answers after it has read the log.</summary>
    public Func<IRequestMessage, IResponseMessage> Replay()
    {
        GroupCoordinator other = Load();
        other.Loaded();
        other.SetTopics(Topics!);
        return request =>
        {
            other.Ask(request, request, 0, Origin);
            return other.Effects.Replies[^1].Response;
        };
    }

    protected override void Settle(long write, AppendResult result)
    {
        Changes++;
        HasFailedWrites |= result.Error != KafkaError.None;
        Step(() => _core.Settle(write, result.Error, result.BaseOffset));
        _clients.Checker.Verify(this);
    }

    /// <summary>A write is committed as a whole, so it becomes one record of the simulation.</summary>
    private static CoordinatorRecord Pack(IReadOnlyList<CoordinatorRecord> records)
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        foreach (byte[] part in records.SelectMany(record => (byte[][])[record.Key, record.Value ?? []]))
        {
            writer.Write(part.Length);
            writer.Write(part);
        }

        return new CoordinatorRecord([], bytes.ToArray());
    }

    private GroupCoordinator Load()
    {
        GroupLimits limits = new()
        {
            SessionTimeoutMinMs = 1,
            InitialRebalanceDelayMs = 0,
            OffsetMemory = Replica.Node.OffsetMemory,
            PlantedFault = Sim.Plant.Coordinator,
        };
        GroupCoordinator core = new(limits, _clients.NewId, () => NowMs) { ConfigOf = _ => GroupClients.Config };
        ReadLog((_, packed, _) =>
        {
            using BinaryReader reader = new(new MemoryStream(packed));
            while (reader.BaseStream.Position < packed.Length)
                core.Load(reader.ReadBytes(reader.ReadInt32()), reader.ReadBytes(reader.ReadInt32()));
        });
        return core;
    }

    private void FollowTopics()
    {
        Later(TopicsEvery, FollowTopics);
        NodeMetadata metadata = Replica.Node.Metadata;
        if (metadata.KnownTo < _clients.TopicsKnownTo || ReferenceEquals(metadata.Followed, Topics)) return;
        Topics = metadata.Followed;
        _clients.TopicsKnownTo = metadata.KnownTo;
        Changes++;
        Step(() => _core.SetTopics(Topics));
        _clients.Checker.Verify(this);
    }

    private void Step(Action input)
    {
        GroupEffects effects = _core.Effects;
        effects.Clear();
        input();
        foreach (CoordinatorWrite write in effects.Writes)
        {
            Writes = write.Id;
            Changes++;
            GroupChecker.Writes(write.Records, Topics);
            Append(write.Id, Pack(write.Records));
        }

        foreach (ShareOrder request in effects.Orders) Send(request);
        if (effects.WakeAtMs is { } wake && wake < _wakeAtMs)
        {
            _wakeAtMs = wake;
            Later(Math.Clamp(wake - NowMs, 1, 1_000) * 1_000, () => Wake(wake));
        }

        bool refusesMember = effects.Replies.Exists(
            reply => reply.Response is ShareGroupHeartbeatResponse { ErrorCode: (short)KafkaError.GroupMaxSizeReached });
        if (refusesMember && !IsRefusedForMemory)
            throw new SimulationFailure("a member of the share group is refused, although no leader's last answer names a lack of memory");
        Answer([.. effects.Replies]);
    }

    private void Wake(long plannedMs)
    {
        if (plannedMs != _wakeAtMs) return;
        _wakeAtMs = long.MaxValue;
        Step(_core.Tick);
    }

    /// <summary>Passes a request to the leaders of its partitions. Those that are too slow count as lost.</summary>
    private void Send(ShareOrder request)
    {
        ShareAnswer[] answers = [.. request.Partitions.Select(_ => new ShareAnswer(KafkaError.LeaderNotAvailable))];
        int open = answers.Length;
        bool isReported = false;
        Later(ShareRequestTimeout, Report);
        foreach ((int i, SharePlace place) in request.Partitions.Index())
        {
            if (Sim.Leader(Sim.IndexOf(place.Partition)) is not { } leader) continue;
            bool lacksMemory = false;
            CoordinatorOrder input = new(request.GroupId, request.Kind, Epoch, KafkaOffset.Zero, error =>
            {
                if (error == KafkaError.PolicyViolation && !(request.IsNewGroup && lacksMemory))
                    throw new SimulationFailure($"node {leader.Node.Id} refuses the share group, which is known or has memory");
                answers[i] = new ShareAnswer(error);
                if (--open == 0) Later(_clients.Delay(), Report);
            })
            {
                IsNewGroup = request.IsNewGroup,
            };
            Sim.After(_clients.Delay(), () => leader.Node.Do(() => leader.Input(() =>
            {
                MemoryAccount memory = leader.Node.Context!.ShareMemory;
                lacksMemory = memory.Used >= memory.Percent(MemoryAccount.NewPercent);
                leader.Replica.HandleShareInput(input);
            })));
        }

        void Report()
        {
            // The coordinator takes only the first report of a request.
            if (!isReported) IsRefusedForMemory = answers.Any(answer => answer.Error == KafkaError.PolicyViolation);
            isReported = true;
            Step(() => _core.SharesOrdered(request.Id, [.. answers]));
        }
    }
}
