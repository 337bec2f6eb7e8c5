namespace Chronik.Replication;

/// <summary>A replica's two indexes. That of a header is separate, so that it can be added, evicted and rebuilt during writes.</summary>
internal sealed class KeyIndexers(GroupContext group, StateMachine machine, DamagedLog damage, LeadershipTransfer transfer, Outbox outbox)
{
    private readonly KeyIndexer _keys = new(group, machine, damage, transfer, outbox, ReplicaTask.IndexKeys);
    private KeyIndexer? _header; // Few partitions ever need one.

    public void Configure()
    {
        if (group.Config.IndexedHeader is not null) _header ??= new(group, machine, damage, transfer, outbox, ReplicaTask.IndexHeader);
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
        if (task == ReplicaTask.IndexKeys) _keys.TaskDue();
        else _header?.TaskDue();
        _header?.Advance();
    }

    public void End()
    {
        _keys.End();
        _header?.End();
    }
}
