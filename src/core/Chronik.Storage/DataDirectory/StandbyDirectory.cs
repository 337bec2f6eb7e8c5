using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The data directory of a stopped node. This class changes only its identity, because the rest may be the last replica of the data.
/// </summary>
internal sealed class StandbyDirectory : IDisposable
{
    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly IDisposable _lock;

    private StandbyDirectory(IDisk disk, string directory, IDisposable held, NodeIdentity identity)
    {
        _disk = disk;
        _directory = directory;
        _lock = held;
        Identity = identity;
    }

    public NodeIdentity Identity { get; private set; }

    /// <summary>How complete the replicas were when the node last wrote that; null when unknown.</summary>
    public StandbyCopy? Copy => StandbyCopy.Read(_disk, _directory);

    /// <summary>Opens and locks the directory until it is disposed.</summary>
    /// <exception cref="StorageException">The directory is missing, locked, or does not belong to this node or to a cluster.</exception>
    public static StandbyDirectory Open(IDisk disk, string directory, NodeId node)
    {
        if (!disk.DirectoryExists(directory)) throw new StorageException($"there is no data directory {directory}");
        IDisposable held = disk.TryLock(directory)
            ?? throw new StorageException($"data directory {directory} is locked: another process is using it") { IsLocked = true };
        try
        {
            NodeIdentity? identity = IdentityFile.Read(disk, directory, node, clusterId: null, FeatureLevel.Newest);
            return identity is { IsFormed: true }
                ? new StandbyDirectory(disk, directory, held, identity)
                : throw new StorageException($"data directory {directory} belongs to no cluster, so there is nothing to take over");
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    /// <summary>The content as a start would find it, only for reading. No file changes, and this object keeps the lock.</summary>
    /// <exception cref="StorageException">The WAL or a checkpoint is damaged.</exception>
    internal NodeStorage OpenReadOnly()
    {
        StorageOptions options = new() { DataDirectory = _directory, OwnThreads = false, BallastBytes = 0 };
        StorageContext context = new(options, new UnchangedDisk(_disk), new BufferPool(), TimeProvider.System);
        return DataDirectory.Recover(context, Identity.NodeId, clusterId: null, Identity, held: Stream.Null, progress: null);
    }

    /// <summary>
    /// Gives the directory to a new cluster with this node as its only member, because the old cluster is lost. Durable on return. The
    /// partitions follow at the next start.
    /// </summary>
    public void TakeOver()
    {
        NodeIdentity taken = Identity with
        {
            ClusterId = NodeIdentity.NewClusterId(),
            Predecessor = Identity.ClusterId,
            MetadataVoters = [new MetadataVoter(Identity.NodeId, Identity.DirectoryId)],
            IsStandby = false,
            IsTakingOver = true,
            MayTakeStore = true,
        };
        IdentityFile.Write(_disk, _directory, taken);
        Identity = taken;
    }

    public void Dispose() => _lock.Dispose();
}
