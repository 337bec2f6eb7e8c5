using System.Diagnostics.CodeAnalysis;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Groups;

/// <summary>The state that all parts of a group coordinator share.</summary>
internal sealed class GroupTable(GroupLimits limits, Func<long> clock) : CoordinatorState(clock)
{
    /// <summary>Larger changes are split into writes of about this size.</summary>
    public const int LargeBytes = 256 * 1024;

    public const string TopicsAreUnknown = "The coordinator does not know the topics yet.";

    private const int GroupBytes = 1_024; // Without members and offsets.

    private readonly Dictionary<string, Group> _groups = [];
    private ShareLeaderRequests? _shares;
    private RebalanceHistories? _histories;

    public override GroupEffects Effects { get; } = new();

    public override long? NextDueMs => Timers.NextDueMs;

    public bool WritesAreFull => WritesInFlight >= limits.WritesInFlightMax;

    /// <summary>Null unless <see cref="WritesAreFull"/>.</summary>
    public string? WhyWritesAreFull =>
        WritesAreFull ? $"groups.max-writes-in-flight = {limits.WritesInFlightMax} writes are not committed yet" : null;

    public GroupLimits Limits => limits;

    /// <summary>Returns the current configs of a group by its id.</summary>
    public Func<string, GroupConfig> ConfigOf { get; set; } = _ => GroupConfig.Default;

    public IReadOnlyDictionary<string, Group> Groups => _groups;

    public CoordinatorMemory Memory { get; } = new(limits.OffsetMemory, "groups and offsets", GroupLimits.OffsetMemoryKey);

    /// <summary>The topics of the cluster; null until the coordinator has received them.</summary>
    public ITopicCatalogue? Topics { get; set; }

    /// <summary>When <see cref="Topics"/> last replaced earlier ones.</summary>
    public long TopicsChangedAtMs { get; set; } = long.MinValue;

    public TimerQueue<GroupTimerKey> Timers { get; } = new();

    /// <summary>Requests to the leaders of partitions that share groups read.</summary>
    public ShareLeaderRequests ShareRequests => _shares ??= new ShareLeaderRequests(this);

    public RebalanceHistories Histories => _histories ??= new RebalanceHistories(this);

    /// <summary>When the log had been read. Older commits may come from an earlier coordinator.</summary>
    public long LoadedAt { get; set; }

    /// <summary>The last write that gives a restored topic its offsets; 0 if there was none.</summary>
    public long LastUndoWrite { get; set; }

    /// <summary>Committed offsets of all groups.</summary>
    public int OffsetCount { get; set; }

    /// <summary>How many assignments the coordinator has computed.</summary>
    public long AssignmentCount { get; set; }

    public bool TryFind(string groupId, [MaybeNullWhen(false)] out Group group) => Groups.TryGetValue(groupId, out group);

    /// <summary>Returns false when there is no group of that type.</summary>
    public bool TryFind<T>(string groupId, [NotNullWhen(true)] out T? membership)
        where T : Membership
    {
        membership = Groups.TryGetValue(groupId, out Group? group) ? group.Membership as T : null;
        return membership is not null;
    }

    /// <summary>Finds a group for a request that also needs <see cref="Topics"/>. Returns null with an error and its reason.</summary>
    public T? Find<T>(string groupId, string typeName, out KafkaError error, out string? message)
        where T : Membership
    {
        if (Topics is null)
        {
            error = KafkaError.CoordinatorLoadInProgress;
            message = TopicsAreUnknown;
            return null;
        }

        if (TryFind(groupId, out T? membership))
        {
            error = KafkaError.None;
            message = null;
            return membership;
        }

        error = KafkaError.GroupIdNotFound;
        message = Groups.ContainsKey(groupId) ? $"Group {groupId} is not a {typeName} group." : $"Group {groupId} not found.";
        return null;
    }

    /// <summary>Returns null, with the reason, when there are too many groups.</summary>
    public Group? Create(string groupId, GroupCall call, out string? refusal)
    {
        refusal = Groups.Count >= limits.GroupsMax
            ? $"the coordinator holds groups.max-groups = {limits.GroupsMax} groups"
            : Memory.WhyNoNewcomer(groupId, call.Origin.User);
        return refusal is null ? Add(groupId, call.Origin.User) : null;
    }

    /// <summary>Checks no limit, because a group from the log must be loaded.</summary>
    public Group Add(string groupId, string? user = null)
    {
        Group group = new(groupId, MemoryOwner.Of(groupId, user), this);
        _groups.Add(groupId, group);
        Memory.Add(group.Owner, BytesOf(group));
        return group;
    }

    public void Remove(Group group)
    {
        group.Offsets.Clear();
        Histories.Remove(group.Id);
        if (_groups.Remove(group.Id)) Memory.Add(group.Owner, -BytesOf(group));
    }

    public void DropIfUnused(Group group)
    {
        if (group.AwaitsSweep) return;
        if (group.IsUnused && Groups.TryGetValue(group.Id, out Group? current) && current == group) Remove(group);
    }

    /// <summary>Appends records about one group. <paramref name="settled"/> gets the error that a client is to see.</summary>
    public void Append(
        Group group, IReadOnlyList<CoordinatorRecord> records, Action<KafkaError> settled, CoordinatorTransaction? transaction = null)
    {
        group.WritesInFlight++;
        Append(records, (error, _) =>
        {
            group.WritesInFlight--;
            settled(error);
            DropIfUnused(group);
        }, transaction);
        group.LastWrite = LastWrite;
    }

    private static long BytesOf(Group group) => GroupBytes + (sizeof(char) * group.Id.Length);
}
