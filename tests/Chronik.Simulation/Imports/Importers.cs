using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Imports;

/// <summary>
/// Two importers race to copy a growing source, and miss answers. An ordinary producer tries to write all the time. When the copy is
/// complete, an operator finishes the import.
/// </summary>
internal sealed class Importers : IWorkload
{
    private const long RequestEvery = 300_000;

    private readonly Simulation _sim;
    private readonly SimRandom _random;
    private readonly Group _group;
    private readonly SourceLog _source;
    private readonly ImportChecker _check;
    private readonly long _sourceGrowsFor; // Often longer than the run, so that a restore or a take-over meets an unfinished import.
    private readonly long?[] _ends = new long?[2]; // Where each importer believes that the copy ends; null if it must ask.
    private bool _mayFinish;
    private bool _stopped;

    public Importers(Simulation sim, SimRandom random)
    {
        (_sim, _random) = (sim, random);
        _group = sim.Topics.Of(Topics.Imported)[0];
        _source = new SourceLog(sim.Parameters, _group.SharedKeys);
        _check = new ImportChecker(sim, _group, _source);
        _sourceGrowsFor = random.Between(sim.Parameters.Duration / 5, 3 * sim.Parameters.Duration / 2);
    }

    private bool IsFinished => _sim.Leader(0)?.Metadata!.Image.Topics.GetValueOrDefault(Topics.Imported) is { } topic
        && ImportConfigs.SourceOf(topic.Configs) is null;

    public void Begin()
    {
        _sim.Repeat(_random, RequestEvery, () => _stopped, Continue);
        _sim.Repeat(_random, RequestEvery, () => _stopped, () => _sim.AtLeader(_group.Index, _random, host => host.Produce(1, 16)));
    }

    public void Stop() => _stopped = true;

    public void TakenOver(bool hasLostRecords) => (_check.IsRecovered, _mayFinish) = (true, false);

    /// <summary>Called without faults. Afterwards, the topic takes ordinary records.</summary>
    public void Finish() => _sim.Retry(Continue, () => IsFinished, "the import");

    public void Check()
    {
        foreach (Node node in _sim.Nodes.Where(node => !node.Disk.IsSuspect))
            if (node.Replicas[_group.Index] is { } host) _check.CompareLog(host);
    }

    private void Continue()
    {
        if (IsFinished) return;
        for (int importer = 0; importer < _ends.Length; importer++) Send(importer);
        if (!_mayFinish) return;
        _sim.AtLeader(0, _random, controller => controller.Commands.Submit(FinishCommand()));
    }

    private IncrementalAlterConfigs FinishCommand()
    {
        List<ConfigChange> changes =
            [new(ImportConfigs.Source, ConfigOperation.Delete, null), new(ImportConfigs.Ends, ConfigOperation.Set, $"{_source.End}")];
        return new([new ConfigAlteration(ConfigResource.OfTopic(Topics.Imported), changes)]);
    }

    private void Send(int importer)
    {
        long from = _ends[importer] ?? 0;
        int most = _ends[importer] is null ? 0 : _stopped ? 30 : 1 + _random.Next(10);
        byte[][] batches = [.. _source.Fetch(from, _stopped ? 1 : (double)_sim.Now / _sourceGrowsFor).Take(most)];
        long to = batches.Length > 0 ? new RecordBatchView(batches[^1]).NextOffset.Value : from;
        if (from > _source.Start && from <= _source.End && _random.Chance(0.02)) _source.Start = _random.Between(_source.Start, from);
        KafkaOffset start = new(_source.Start <= to ? _source.Start : 0);
        _sim.AtLeader(_group.Index, _random, host => host.Node.Services!.Tasks.Run(async () =>
        {
            if (host.HasEnded) return;
            BatchRefusal? refusal = FindRefusal(host) ?? await AppendAsync(host, [.. batches.SelectMany(batch => batch)], from, start);
            if (host.HasEnded) return;
            if (_sim.Trace.IsOn) host.Line($"imports {from} to {to}, with the start {start}: {refusal?.Message ?? "done"}");
            if (refusal is null) Appended(host, from, to, start);
            if (_stopped || _random.Chance(0.8)) _ends[importer] = refusal is null ? host.View.HighWatermark.Value : null;
            _mayFinish |= _ends[importer] == _source.End && !_check.IsRecovered;
        }));
    }

    private BatchRefusal? FindRefusal(ReplicaHost host)
    {
        BatchRefusal? refusal =
            PartitionImport.FindRefusal(host.View, SourceLog.Id, host.Node.Metadata.Followed, host.Node.Storage!.Identity.ClusterId);
        if (refusal?.Error != KafkaError.PolicyViolation || host.View.Config.ImportSource is null) return refusal;
        _check.Stopped(refusal.Message);
        _sim.Used.Add(Feature.StoppedImports);
        _mayFinish = _stopped; // The operator gives up only at the end, so that the refusal must outlast all faults.
        return refusal;
    }

    /// <summary>Releases its buffers before the answer, because a crash abandons the task.</summary>
    private Task<BatchRefusal?> AppendAsync(ReplicaHost host, byte[] batches, long from, KafkaOffset start)
    {
        using ImportedBatches imported = new(_sim.Buffers, new KafkaOffset(from));
        BufferSlice request = _sim.Buffers.Copy(batches);
        string? flaw = imported.Prepare(request, start);
        request.Release();
        if (flaw is not null) throw new SimulationFailure($"the source's batches are refused: {flaw}");
        return PartitionImport.AppendAsync(host.Partition, imported.Batches);
    }

    private void Appended(ReplicaHost host, long from, long to, KafkaOffset start)
    {
        _check.Acknowledged(from, to);
        if (to > from) _sim.Used.Add(Feature.Imports);
        if (start > host.View.LogStartOffset) host.DeleteRecords(start);
    }
}
