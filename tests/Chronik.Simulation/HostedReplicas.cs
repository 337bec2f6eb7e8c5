using Chronik.Metadata;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>The replicas on a node, and which of them have lost data. This knowledge survives the loss of the node's disk.</summary>
internal sealed class HostedReplicas(Simulation sim, Node node)
{
    private readonly bool[] _placed = new bool[sim.Topics.GroupsMax];
    private readonly bool[] _known = new bool[sim.Topics.GroupsMax]; // Groups that the node's metadata have shown.
    private readonly Membership[] _first = new Membership[sim.Topics.GroupsMax];
    private readonly bool[] _recovering = new bool[sim.Topics.GroupsMax];
    private readonly bool[] _dropping = new bool[sim.Topics.GroupsMax]; // Replicas whose files are being deleted.

    /// <summary>A group has been created. Unless it is one of the first, its replica waits for <see cref="Learn"/>.</summary>
    public void Add(Group group)
    {
        _placed[group.Index] = !sim.Parameters.IsPlaced || group.IsMetadata || group.First.Contains(node.Self);
        bool settingsHaveFirstTerm = group.FirstConfig is { RestoredEpoch: > 0 } or { ImportedEpoch: > 0 };
        bool needsSettings = sim.Parameters.FollowsSettings && settingsHaveFirstTerm;
        _known[group.Index] = group.Index < sim.Topics.FirstGroups && !needsSettings;
        _first[group.Index] = group.First;
    }

    /// <summary>The node's metadata show a group.</summary>
    public void Learn(int group)
    {
        if (_known[group]) return;
        _known[group] = true;
        if (_placed[group]) Begin(group);
    }

    /// <summary>Starts the assigned replicas, and deletes the files of others.</summary>
    public void Start()
    {
        Array.Clear(_dropping);
        for (int group = 0; group < sim.Groups.Count; group++)
        {
            if (_placed[group] && _known[group]) Begin(group);
            else if (node.Storage!.Recovered.ContainsKey(sim.Groups[group].Id)) Drop(group);
        }
    }

    /// <summary>Sets the members for a replica that starts with an empty disk.</summary>
    public void BeginWith(int group, Membership members) => _first[group] = members;

    /// <summary>A planted fault: the node forgets which replicas have lost data.</summary>
    public void ForgetRecovering() => Array.Clear(_recovering);

    /// <summary>The disk was replaced, so all promises on it may be forgotten.</summary>
    public void LoseAll()
    {
        for (int group = 0; group < sim.Groups.Count; group++)
        {
            _recovering[group] = true;
            sim.Groups[group].Check.Damaged(node.Id);
        }
    }

    public bool IsRecovering(int group) => _placed[group] && _recovering[group];

    /// <summary>A replica may vote again, and has this on disk.</summary>
    public void HasRecovered(int group) => _recovering[group] = false;

    /// <summary>True when a replica of the group is on this node, or will be soon.</summary>
    public bool Hosts(int group) => _placed[group];

    /// <summary>The members for a replica that starts with an empty disk.</summary>
    public Membership First(int group) => _first[group];

    /// <summary>Places a replica. It may have been here before, and have forgotten its promises.</summary>
    public void Place(int group, PartitionImage partition)
    {
        if (!partition.Adding.Contains(node.Self))
            throw new SimulationFailure($"group {sim.Groups[group].Check.Name}: node {node.Id} is to have a replica, and nobody fills it");
        _placed[group] = true;
        _recovering[group] = true;
        _first[group] = Membership.Empty;
        sim.Groups[group].Check.Damaged(node.Id);
        if (sim.Trace.IsOn) node.Log($"gets a replica of {sim.Groups[group].Check.Name}");
        if (!_dropping[group]) Begin(group);
    }

    public void Remove(int group)
    {
        _placed[group] = false;
        if (!sim.Groups[group].IsDeleted) sim.Groups[group].Check.Deletes(node.Id);
        sim.Groups[group].Check.Damaged(node.Id);
        if (sim.Trace.IsOn) node.Log($"loses its replica of {sim.Groups[group].Check.Name}");
        node.Replicas[group]?.End();
        node.Replicas[group] = null;
        if (!_dropping[group]) Drop(group);
    }

    /// <summary>Drops a damaged or useless replica, and restores it from the other nodes.</summary>
    public void Refill(int group, string why)
    {
        _recovering[group] = true;
        sim.Groups[group].Check.Damaged(node.Id);
        if (sim.Trace.IsOn) node.Log($"drops its replica of {sim.Groups[group].Check.Name}, to be filled again: {why}");
        node.Replicas[group]?.End();
        node.Replicas[group] = null;
        if (!_dropping[group]) Drop(group);
    }

    /// <summary>The old files are deleted, so a waiting replica can start.</summary>
    private void HasDropped(int group)
    {
        _dropping[group] = false;
        node.Disk.HasDropped(sim.Groups[group].Id);
        if (!_placed[group]) return;
        Begin(group);
        if (node.Metadata.Followed.Find(sim.Groups[group].Id) is { } partition) node.Replicas[group]?.Want(partition);
    }

    private void Begin(int group)
    {
        try
        {
            node.Replicas[group] = new ReplicaHost(sim, node, group, _recovering[group]);
        }
        catch (StorageException damage) when (damage.IsDamage && node.Disk.IsSuspect)
        {
            Refill(group, damage.Message);
        }
    }

    private void Drop(int group)
    {
        _dropping[group] = true;
        node.Storage!.DeleteGroup(sim.Groups[group].Id, failure => node.Writes.Complete(null, failure, () => HasDropped(group)));
        node.Writes.Plan();
    }
}
