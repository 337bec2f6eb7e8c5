using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups.Tests;

/// <summary>A thread of a Kafka Streams application (KIP-1071) that gives back what it must, at once.</summary>
internal sealed class StreamsClient(GroupRig rig, string id, string process)
{
    private bool _mustAcknowledge; // The coordinator does not know yet what the client has.

    public int Epoch { get; private set; }

    public SortedSet<string> Active { get; private set; } = [];

    public SortedSet<string> Standby { get; private set; } = [];

    public StreamsGroupHeartbeatRequest.GroupTopology Topology { get; set; } = TopologyOf("orders", "store");

    public StreamsGroupHeartbeatResponse? Last { get; private set; }

    /// <summary>Changes each request before it is sent.</summary>
    public Action<StreamsGroupHeartbeatRequest> Adds { get; set; } = _ => { };

    public IEnumerable<StreamsStatus> Status => Last!.Status!.Select(status => (StreamsStatus)status.StatusCode);

    public static StreamsGroupHeartbeatRequest.GroupTopology TopologyOf(string source, string store, int epoch = 0) => new()
    {
        Epoch = epoch,
        Subtopologies = [new() { SubtopologyId = "0", SourceTopics = [source], StateChangelogTopics = [new() { Name = store }] }],
    };

    public static StreamsGroupHeartbeatRequest JoinOf(
        string id, string process, StreamsGroupHeartbeatRequest.GroupTopology? topology = null) => new()
        {
            GroupId = GroupRig.GroupName,
            MemberId = id,
            RebalanceTimeoutMs = 60_000,
            Topology = topology ?? TopologyOf("orders", "store"),
            ProcessId = process,
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
        };

    /// <summary>Joins, or sends the next heartbeat.</summary>
    public KafkaError Beat()
    {
        StreamsGroupHeartbeatRequest request = Epoch == 0
            ? JoinOf(id, process, Topology)
            : new() { GroupId = GroupRig.GroupName, MemberId = id, MemberEpoch = Epoch };
        if (_mustAcknowledge && Epoch > 0)
            (request.ActiveTasks, request.StandbyTasks, request.WarmupTasks) = (Tasks(Active), Tasks(Standby), []);

        Adds(request);
        Last = rig.Get<StreamsGroupHeartbeatResponse>(request, 0);
        if (Last.ErrorCode != 0) return (KafkaError)Last.ErrorCode;
        Epoch = Last.MemberEpoch;
        _mustAcknowledge = false;
        if (Last.ActiveTasks is null) return KafkaError.None;
        SortedSet<string> active = Names(Last.ActiveTasks);
        SortedSet<string> standby = Names(Last.StandbyTasks!);
        _mustAcknowledge = !active.SetEquals(Active) || !standby.SetEquals(Standby);
        (Active, Standby) = (active, standby);
        return KafkaError.None;
    }

    public KafkaError Leave() => (KafkaError)rig.Get<StreamsGroupHeartbeatResponse>(
        new StreamsGroupHeartbeatRequest { GroupId = GroupRig.GroupName, MemberId = id, MemberEpoch = -1 }, 0).ErrorCode;

    private static SortedSet<string> Names(List<StreamsGroupHeartbeatResponse.TaskIds> tasks) =>
        [.. tasks.SelectMany(part => part.Partitions.Select(partition => $"{part.SubtopologyId}_{partition}"))];

    private static List<StreamsGroupHeartbeatRequest.TaskIds> Tasks(SortedSet<string> names) =>
    [
        .. names.GroupBy(name => name.Split('_')[0]).Select(part => new StreamsGroupHeartbeatRequest.TaskIds
        {
            SubtopologyId = part.Key,
            Partitions = [.. part.Select(name => int.Parse(name.Split('_')[1]))],
        }),
    ];
}
