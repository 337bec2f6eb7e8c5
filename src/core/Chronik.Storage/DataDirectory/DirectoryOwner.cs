using Chronik.Model;

namespace Chronik.Storage;

/// <summary>The identity of a data directory. Changes are on disk before the node acts on them.</summary>
internal sealed class DirectoryOwner
{
    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly Lock _identityLock = new();

    internal DirectoryOwner(IDisk disk, string directory, NodeIdentity identity)
    {
        _disk = disk;
        _directory = directory;
        Identity = identity;
    }

    public NodeIdentity Identity { get; private set; }

    /// <summary>
    /// Writes the directory's cluster; durable on return. Throws if the directory belongs to another cluster.
    /// </summary>
    /// <param name="metadataVoters">The nodes that created the cluster.</param>
    public void Form(string clusterId, IReadOnlyList<MetadataVoter> metadataVoters, int level)
    {
        lock (_identityLock)
        {
            if (Identity.IsFormed && Identity.ClusterId != clusterId)
                throw new StorageException($"{_directory} belongs to cluster {Identity.ClusterId}, not {clusterId}");
            Save(Identity with
            {
                ClusterId = clusterId,
                MetadataVoters = metadataVoters,
                Level = Math.Max(Identity.Level, level),
                Promises = [],
            });
        }
    }

    /// <summary>
    /// Replaces the list of clusters that this node has agreed to create; durable on return. Only for a directory without a cluster.
    /// Thread-safe.
    /// </summary>
    public void Promise(IReadOnlyList<FoundingPromise> promises)
    {
        lock (_identityLock)
        {
            if (Identity.IsFormed) throw new StorageException($"{_directory} belongs to cluster {Identity.ClusterId}");
            Save(Identity with { Promises = promises });
        }
    }

    /// <summary>
    /// Writes the cluster's new level, so that no older program opens the directory; durable on return. Ignores a lower level. Thread-safe.
    /// </summary>
    public void Raise(int level)
    {
        lock (_identityLock)
        {
            if (level > Identity.Level) Save(Identity with { Level = level });
        }
    }

    /// <summary>Raises an old directory to the oldest level that this program runs at. Returns a line for the log.</summary>
    public string Migrate()
    {
        int old = Identity.Level;
        Raise(FeatureLevel.Oldest);
        return $"the data directory is migrated from level {old} to {FeatureLevel.Oldest}; older versions cannot open it any more";
    }

    /// <summary>Writes whether this node is a standby; durable on return.</summary>
    public void StandBy(bool isStandby)
    {
        lock (_identityLock)
        {
            if (isStandby != Identity.IsStandby) Save(Identity with { IsStandby = isStandby });
        }
    }

    /// <summary>How complete this standby's replicas were when that was last written; null when unknown.</summary>
    public StandbyCopy? Copy
    {
        get => StandbyCopy.Read(_disk, _directory);
        set => StandbyCopy.Write(_disk, _directory, value);
    }

    /// <summary>Called when all partitions know that this node has taken the cluster over.</summary>
    public void EndTakeOver()
    {
        lock (_identityLock) Save(Identity with { IsTakingOver = false });
    }

    /// <summary>Writes that the old cluster keeps its object store; durable on return. Thread-safe.</summary>
    public void LeaveStoreToPredecessor()
    {
        lock (_identityLock) Save(Identity with { MayTakeStore = false });
    }

    private void Save(NodeIdentity identity)
    {
        IdentityFile.Write(_disk, _directory, identity);
        Identity = identity;
    }
}
