using System.Text.Json;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Simulation.Deliveries;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Checks;

/// <summary>A stored position may pass a record only when the store has its delivery or letter. Or a restore would skip it.</summary>
internal sealed class PositionChecker
{
    private readonly Simulation _sim;
    private readonly Dictionary<Work, (Group Target, long Offset)> _firstArrivals = [];
    private readonly Dictionary<Group, StoredPositions> _stored = [];
    private readonly HashSet<string> _paused = []; // The operator has taken these topics out of the backup for a while.

    public PositionChecker(Simulation sim)
    {
        _sim = sim;
        sim.Moves.Arrived += Arrives;
        sim.Topics.Configured += changed =>
        {
            if (changed.Key == TopicConfigs.RemoteCopyDisable) _paused.Add(changed.Resource.Name);
        };
    }

    public void Stored(Group source, byte[] content)
    {
        _stored[source] = JsonSerializer.Deserialize(content, StoredJsonContext.Default.StoredPositions)!;
        foreach (Work work in _firstArrivals.Keys.Where(work => work.Source == source)) Require(work);
    }

    /// <summary>The records that the positions of a plan have passed, each with its first delivery or letter.</summary>
    public IEnumerable<(LogPlace Source, LogPlace Arrival)> PassedIn(RestorePlan plan) =>
        from one in _firstArrivals
        where IsPassed(one.Key, PositionOf(one.Key, plan.Find(one.Key.Source.Id).Positions))
        select (new LogPlace(one.Key.Source, one.Key.Offset), new LogPlace(one.Value.Target, one.Value.Offset));

    /// <summary>The surviving node may lack deliveries and letters.</summary>
    public void TakenOver()
    {
        _firstArrivals.Clear();
        _stored.Clear();
    }

    private void Arrives(Group source, Group target, in RecordBatchView batch)
    {
        bool isLetter = target.Topic != Topics.Data;
        foreach (RecordView copy in batch.Records())
        {
            string? origin = Batches.Header(copy, isLetter ? DeadLetterHeaders.Offset : ScheduleHeaders.Source);
            // The work for a restored record may be a repetition.
            if (!long.TryParse(origin?.Split('@')[^1], out long offset) || offset < source.Check.Records.Former?.End) continue;
            if (offset < source.Check.Records.LostEnd) continue;
            Work work = new(source, offset, isLetter);
            if (_firstArrivals.TryAdd(work, (target, copy.Offset.Value))) Require(work);
        }
    }

    private static long PositionOf(Work work, StoredPositions? stored) =>
        (work.IsLetter ? stored?.ShareStarts?.GetValueOrDefault(ShareClient.GroupId) : stored?.Schedule?.Oldest) ?? 0;

    private bool IsPassed(Work work, long position)
    {
        if (work.Offset >= position || work.Offset < work.Source.GivenUpTo || work.Source.IsDeleted) return false;

        // A position may pass a record that was cancelled after its time. A later schedule.resume.at still delivers it.
        return work.IsLetter || !_sim.Workloads.OfType<ScheduleClient>().Any(client => client.IsCancelled(work.Source, work.Offset));
    }

    private void Require(Work work)
    {
        long position = PositionOf(work, _stored.GetValueOrDefault(work.Source));
        if (!IsPassed(work, position)) return;
        (Group target, long offset) = _firstArrivals[work];
        if (target.IsDeleted || !target.FirstConfig.IsRemote || _paused.Contains(target.Topic)) return;
        if (_sim.Store!.Check.Of(target).Reaches(new KafkaOffset(offset + 1))) return;
        throw new SimulationFailure(
            $"group {work.Source.Check.Name}: the stored position {position} passes the record at {work.Offset}, and the store lacks its "
            + $"{(work.IsLetter ? "letter" : "delivery")} at {offset} of {target.Check.Name}");
    }

    private readonly record struct Work(Group Source, long Offset, bool IsLetter);
}
