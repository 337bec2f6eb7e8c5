using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Opens a replica's log and its Raft core from the state that a restart has found on disk.</summary>
internal sealed class ReplicaRecovery(ReplicaOptions options, ReplicaServices node)
{
    private readonly RecoveredGroup? _recovered = node.Storage.TakeRecovered(options.Group);
    private Membership? _members; // At the checkpoint.

    /// <param name="damaged">Called if stored bytes are damaged; then the replica cannot be opened.</param>
    public StateMachine OpenLog(Action<ReplicaDamaged> damaged)
    {
        ProducerStates producers = new(node.Limits.PartitionProducers);
        ReadOnlyMemory<byte> state = _recovered?.Checkpoint?.State ?? default;
        try
        {
            (_members, EpochHistory epochs) = ReplicaState.Read(state, producers);
            LogOptions logOptions = StateMachine.LogOptionsOf(options.StoredConfig ?? options.Config, options);
            PartitionLog log = node.Storage.OpenLog(options.Group, logOptions);
            KafkaOffset appliedNext = _recovered?.Checkpoint?.NextOffset ?? KafkaOffset.Zero;
            StateMachine machine = new(options, node, log, epochs, producers, ReplicaState.ReadParts(state), appliedNext);
            machine.ForgetAborted();
            return machine;
        }
        catch (Exception damage) when (IsDamage(damage, node))
        {
            damaged(new ReplicaDamaged(options.Group, damage.Message, LastVoters()));
            throw;
        }
    }

    public RaftCore OpenCore(out HeldPayloads held)
    {
        IReadOnlyList<LogEntry> entries = _recovered?.Entries ?? [];
        HardState hardState = _recovered?.HardState ?? new HardState(Term.Zero, NodeId.None);
        Checkpoint? checkpoint = _recovered?.Checkpoint;
        RaftCore core = new(options.Raft, new RaftRestart
        {
            HardState = options.PlantedFault == ReplicaFault.ForgetVote ? hardState with { Vote = NodeId.None } : hardState,
            SnapshotIndex = checkpoint?.Index ?? LogIndex.Zero,
            SnapshotTerm = checkpoint?.Term ?? Term.Zero,
            SnapshotNextOffset = checkpoint?.NextOffset ?? KafkaOffset.Zero,
            // A checkpoint has no voters if the replica knew none, and no entry has named any.
            Membership = _members is { Voters.IsEmpty: false } ? _members : new Membership(options.Voters),
            Entries = entries,
            ReadMembership = ReadMembership,
            IsRecovering = options.RecoveringLife.HasValue,
            Life = options.RecoveringLife ?? 0,
        });
        held = new HeldPayloads(core.FirstIndex.Previous, onDisk: entries.Count);
        return core;
    }

    /// <summary>True if an exception means that stored bytes are damaged, while the disk itself works.</summary>
    public static bool IsDamage(Exception failure, ReplicaServices node) =>
        failure is (StorageException { IsConfirmedDamage: true } or InvalidDataException) && node.Storage.Failure is null;

    private Membership ReadMembership(LogIndex index)
    {
        BufferSlice payload = node.Storage.Wal.Read(options.Group, index);
        try
        {
            return Membership.Read(payload.Span);
        }
        finally
        {
            payload.Release();
        }
    }

    /// <summary>The last voters that this replica knows, committed or not.</summary>
    private ImmutableArray<NodeId> LastVoters()
    {
        LogEntry change = (_recovered?.Entries ?? []).LastOrDefault(entry => entry.Kind == EntryKind.Membership);
        Membership? last = change.Kind == EntryKind.Membership ? ReadMembership(change.Index) : _members;
        return last?.Voters ?? options.Voters;
    }
}
