using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation.Moves;

/// <summary>
/// Schedules, replaces and cancels records; those of the other clients wait for the topic's delay. Each must arrive once, and never early.
/// </summary>
internal sealed class ScheduleClient(Simulation sim, MoveRoutes routes, SimRandom random)
{
    private readonly Dictionary<long, Scheduled> _byOffset = [];
    private readonly Dictionary<string, Scheduled> _byId = [];
    private readonly HashSet<long> _openTransactions = [];
    private bool _stopped;

    public int Group => routes.Target - 1;

    public ScheduleConfig Config { get; } = new(routes.TargetName, DelayMs: 200, MaxDelayMs: 60_000, MaxRecords: 500, ResumeAtMs: 0);

    private RecordChecker Records => sim.Groups[Group].Check.Records;

    private long FastestClockMs => sim.Time.GetUtcNow().AddMicroseconds(sim.Nodes.Max(one => one.Now) - sim.Now).ToUnixTimeMilliseconds();

    public void Begin()
    {
        Records.Committed += Waits;
        sim.Groups[routes.Target].Check.Records.Committed += Arrives;
        WriteLater();
    }

    public void Stop() => _stopped = true;

    public void Check()
    {
        foreach ((long offset, Scheduled record) in _byOffset.ToArray())
        {
            if (!sim.RunUntil(() => record.HasArrived || record.IsCancelled || Records.IsAborted(offset), sim.Parameters.ProgressWithin))
                throw new SimulationFailure($"the scheduled record at {offset} never arrives");
        }
    }

    private static KeyValuePair<string, byte[]?> Header(string name, long value) => new(name, Encoding.ASCII.GetBytes($"{value}"));

    private void WriteLater() => sim.After(random.Exponential(40_000), () =>
    {
        if (_stopped) return;
        WriteLater();
        sim.AtLeader(Group, random, Write);
    });

    private void Write(ReplicaHost leader)
    {
        if (_stopped) return;
        sim.Builder.Clear();
        KeyValuePair<string, byte[]?> at = Header(ScheduleHeaders.DeliverAt, FastestClockMs - 500 + random.Next(5_000));
        KeyValuePair<string, byte[]?>[] headers = random.Next(4) switch
        {
            0 => [Header(ScheduleHeaders.Cancel, random.Next(30))],
            1 => [at],
            _ => [at, Header(ScheduleHeaders.Id, random.Next(30))],
        };
        leader.AddKeyedRecord([1], new byte[100], headers);
        leader.AppendBuilt(_ => { }, (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0));
    }

    private void Waits(in RecordBatchView batch)
    {
        if (batch.IsControl)
        {
            _openTransactions.Remove(batch.ProducerId);
            return;
        }

        if (batch.IsTransactional) _openTransactions.Add(batch.ProducerId);
        foreach (RecordView record in batch.Records())
        {
            string? id = Batches.Header(record, ScheduleHeaders.Id);
            string? cancelled = Batches.Header(record, ScheduleHeaders.Cancel);
            if (_byId.Remove(id ?? cancelled ?? "", out Scheduled? old))
                (old.IsCancelled, old.IsCancelledInTime) = (true, _openTransactions.Count == 0 && FastestClockMs < old.DueMs);
            if (cancelled is not null) continue;
            bool hasTime = long.TryParse(Batches.Header(record, ScheduleHeaders.DeliverAt), out long atMs);
            Scheduled added = _byOffset[record.Offset.Value] = new(hasTime ? atMs : batch.MaxTimestamp + Config.DelayMs, [.. record.Key]);
            if (id is not null) _byId[id] = added;
        }
    }

    private void Arrives(in RecordBatchView batch)
    {
        foreach (RecordView copy in batch.Records())
        {
            if (!long.TryParse(Batches.Header(copy, ScheduleHeaders.Source)?.Split('@')[1], out long offset)) continue;
            Scheduled record = _byOffset[offset];
            string? fault = record.HasArrived ? "twice"
                : copy.Timestamp < record.DueMs ? "early"
                : record.IsCancelledInTime ? "after its cancellation"
                : Records.IsAborted(offset) ? "although it was aborted"
                : !copy.Key.SequenceEqual(record.Key) ? "with another key"
                : null;
            if (fault is not null) throw new SimulationFailure($"the scheduled record at {offset} arrives {fault}");
            record.HasArrived = true;
        }
    }

    private sealed record Scheduled(long DueMs, byte[] Key)
    {
        public bool IsCancelled { get; set; }

        public bool IsCancelledInTime { get; set; }

        public bool HasArrived { get; set; }
    }
}
