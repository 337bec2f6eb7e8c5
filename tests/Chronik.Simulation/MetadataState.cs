using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>The metadata image of one replica, made by the production code. The leader decides commands on it.</summary>
internal sealed class MetadataState
{
    private readonly PartitionLog _log;
    private readonly Simulation _sim;
    private readonly Node _node;
    private KafkaOffset _next;

    public MetadataState(PartitionLog log, Simulation sim, Node node)
    {
        _log = log;
        _sim = sim;
        _node = node;
        Rebuild();
    }

    /// <summary>The committed metadata.</summary>
    public MetadataImage Image { get; private set; } = MetadataImage.Empty;

    /// <summary>The first record that is not in the image.</summary>
    public KafkaOffset Next => _next;

    /// <summary>Rebuilds the image from the log.</summary>
    public void Rebuild()
    {
        Image = MetadataImage.Empty;
        _next = _log.LogStartOffset;
        for (KafkaOffset from = _log.LogStartOffset; from < _log.NextOffset;)
        {
            BufferSlice bytes = _log.ReadBatches(from, _log.NextOffset, 64 << 10);
            try
            {
                if (bytes.Length == 0) throw new StorageException($"the metadata log has nothing at offset {from}");
                ReadOnlySpan<byte> rest = bytes.Span;
                while (rest.Length > 0)
                {
                    RecordBatchView batch = new(rest);
                    if (!batch.IsIntact || batch.BaseOffset != from)
                        throw new StorageException($"the metadata log is damaged at offset {from}");
                    Apply(rest[..(int)batch.Size]);
                    from = batch.NextOffset;
                    rest = rest[(int)batch.Size..];
                }
            }
            finally
            {
                bytes.Release();
            }
        }
    }

    /// <summary>
    /// Applies a batch, unless the image already contains it: a snapshot may bring records before they are committed here.
    /// </summary>
    public void Apply(ReadOnlySpan<byte> batch)
    {
        RecordBatchView view = new(batch);
        if (view.NextOffset <= _next) return;
        foreach (RecordView record in view.Records()) Apply(MetadataRecordCodec.Read(record.Value), record.Offset);
        _next = view.NextOffset;
    }

    private void Apply(MetadataRecord record, KafkaOffset at)
    {
        _node.Processors?.Work(_sim.Parameters.Speed!.Record);
        if (record is IsrChanged changed) Require(changed, Image.Find(new PartitionId(changed.Id, changed.Partition))!);
        Image = Image.Apply(record, at);
        _sim.Placement.Observe(Image, at);
        _sim.Acls?.Checker.Observe(record, at);
        if (record is ReassignmentChanged moved) _sim.Placement.Require(new PartitionId(moved.Id, moved.Partition));
    }

    /// <summary>An ISR change must not come from an earlier leader than the previous one, and its leader must be a replica.</summary>
    private void Require(IsrChanged changed, PartitionImage before)
    {
        Checks.RaftGroupChecker check = _sim.Groups[_sim.IndexOf(new PartitionId(changed.Id, changed.Partition))].Check;
        bool isRight = changed.Epoch.Value >= before.IsrEpoch.Value && !changed.Isr.IsEmpty && changed.Isr.All(before.Replicas.Contains)
            && check.Elections.LeaderOf(changed.Epoch.Value) is { } leader
            && (changed.Isr.Contains(new NodeId(leader)) || !before.Replicas.Contains(new NodeId(leader)));
        if (isRight) return;
        throw new SimulationFailure(
            $"group {check.Name}: {string.Join(' ', changed.Isr)} of epoch {changed.Epoch} are recorded as in sync after epoch "
            + $"{before.IsrEpoch}, of the replicas {string.Join(' ', before.Replicas)}");
    }

    /// <summary>The first records of a cluster that are still missing: its level, and the partitions for clients.</summary>
    public IReadOnlyList<MetadataRecord> FirstRecords()
    {
        List<MetadataRecord> records = [];
        if (Image.Level < _sim.Parameters.Level) records.Add(new LevelChanged(_sim.Parameters.Level));
        bool isNamed = Image.ClusterId.Length > 0 || (_sim.Store is null && _sim.Standby is null);
        if (!isNamed) records.Add(new ClusterFormed(_sim.ClusterId));
        if (_node.Storage!.Identity is { Predecessor: { } predecessor } heir && Image.ClusterId == predecessor)
            records.AddRange(TakenOver.Records(Image, heir.NodeId, heir.ClusterId));
        if (_sim.Plant.Shell == ShellFault.ReuseIds) records.RemoveAll(record => record is ProducerIdsAllocated);
        if (_next > KafkaOffset.Zero) return records;
        if (_sim.Former is { } former) records.Add(new ProducerIdsAllocated(former.Plan.NextProducerId));
        return [.. records, .. _sim.Topics.FirstRecords];
    }

    public IReadOnlyList<MetadataRecord> Decide(MetadataCommand command) =>
        MetadataMachine.Decide(Image, command, _sim.Decisions).Records;

    /// <summary>The whole image; equal images give equal bytes.</summary>
    public byte[] ToBytes() => [.. Image.ToRecords().SelectMany(record => MetadataRecordCodec.ToBytes(record))];
}
