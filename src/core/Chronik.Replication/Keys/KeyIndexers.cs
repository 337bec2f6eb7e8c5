namespace Chronik.Replication;

/// <summary>A replica's two indexes. That of a header is separate, so that it can be added, evicted and rebuilt during writes.</summary>
internal sealed class KeyIndexers(
    GroupContext group, StateMachine machine, DamagedLog damage, LeadershipTransfer transfer, Outbox outbox, Checkpoints checkpoints)
{
    private readonly KeyIndexer _keys = new(group, machine, damage, transfer, outbox, checkpoints, ReplicaTask.IndexKeys);
    private KeyIndexer? _header; // Few partitions ever need one.

    public void Configure()
    {
        // An indexer also deletes the file of an index that is no longer wanted.
        if (group.Config.IndexedHeader is not null || machine.Log.SavedIndexes is not null)
            _header ??= new(group, machine, damage, transfer, outbox, checkpoints, ReplicaTask.IndexHeader);
        _keys.Configure();
        _header?.Configure();
    }

    public void Advance()
    {
        _keys.Advance();
        _header?.Advance();
    }

    public void TaskDue(ReplicaTask task)
    {
        KeyIndexer? indexer = task is ReplicaTask.IndexKeys or ReplicaTask.SaveKeys ? _keys : _header;
        if (task is ReplicaTask.SaveKeys or ReplicaTask.SaveHeader) indexer?.SaveDue();
        else indexer?.TaskDue();
        _header?.Advance();
    }

    public void End()
    {
        _keys.End();
        _header?.End();
    }
}
