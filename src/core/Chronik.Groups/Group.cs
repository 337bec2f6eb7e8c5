namespace Chronik.Groups;

/// <summary>
/// What groups of all types have: an id, committed offsets, and writes on their way to the log. <see cref="Membership"/> has the rest.
/// </summary>
internal sealed class Group
{
    private readonly GroupTable _table;

    /// <summary>A new group is classic and empty. Groups that only have offsets stay so.</summary>
    public Group(string id, string owner, GroupTable table)
    {
        _table = table;
        Id = id;
        Owner = owner;
        Offsets = new GroupOffsets(table, owner);
        Membership = new ClassicMembership(this, table);
    }

    public string Id { get; }

    /// <summary>The group and its offsets count for this <see cref="Model.MemoryOwner"/>.</summary>
    public string Owner { get; }

    public Membership Membership { get; set; }

    /// <summary>True while the group is being deleted. It is gone once its tombstones are committed.</summary>
    public bool IsDead { get; set; }

    /// <summary>The state's name, as clients see it.</summary>
    public string StateName => IsDead ? nameof(GroupState.Dead) : Membership.StateName;

    public GroupOffsets Offsets { get; }

    /// <summary>Offsets that take effect when their transaction commits.</summary>
    public PendingOffsets PendingOffsets { get; } = new();

    /// <summary>Writes for this group that are neither committed nor failed.</summary>
    public int WritesInFlight { get; set; }

    /// <summary>The number of the last write for this group; 0 before the first.</summary>
    public long LastWrite { get; set; }

    /// <summary>
    /// True after a client has deleted offsets. As in Kafka, the group then stays even without offsets, until the next periodic search for
    /// expired offsets and groups (the sweep).
    /// </summary>
    public bool AwaitsSweep { get; set; }

    /// <summary>When the group's type last changed. The new membership does not know when the old one's last member has left.</summary>
    public long TypeChangedAtMs { get; private set; }

    /// <summary>Changes the group's type. Offsets stay; members stay only if the caller gives them to the next membership.</summary>
    public T ChangeMembership<T>(T next)
        where T : Membership
    {
        // The first write of the new membership also deletes the records of the old one.
        next.PendingTombstones = Membership.IsUnused ? [] : [.. Membership.Tombstones()];
        if (!Membership.IsUnused) TypeChangedAtMs = _table.Now;
        Membership.Unload();
        Membership = next;
        return next;
    }

    /// <summary>True when the group can be dropped: nothing is in the log, on its way there, or waiting.</summary>
    public bool IsUnused => !IsDead && WritesInFlight == 0 && Offsets.Count == 0 && PendingOffsets.Count == 0 && Membership.IsUnused;
}
