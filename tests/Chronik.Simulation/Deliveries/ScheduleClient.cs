using System.Text;
using Chronik.Broker.Schedules;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Services;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Deliveries;

/// <summary>Schedules, replaces and cancels records. Those of the other clients wait for the topic's delay.</summary>
internal sealed class ScheduleClient(Simulation sim, SimRandom random) : IWorkload
{
    public static readonly string[] Settings = [$"schedule.target={Topics.Data}", "schedule.delay.ms=200", "schedule.max.records=500"];

    private static readonly byte[] Key = [1, 1]; // No other client has it.

    private readonly Dictionary<Group, ScheduleChecker> _checkers = [];
    private bool _stopped;

    /// <summary>The acknowledged writes whose id may have waited in another partition.</summary>
    public int AcknowledgedIds { get; private set; }

    public void Begin()
    {
        BeginChecks();
        sim.Repeat(random, 40_000, () => _stopped, () =>
        {
            if (sim.Topics.Of(Topics.Later) is [_, ..] groups) sim.AtLeader(random.Pick(groups).Index, random, Write);
        });
    }

    /// <summary>For a scenario that writes the records itself.</summary>
    public void BeginChecks()
    {
        sim.Topics.ForEach(group =>
        {
            if (group.Topic != Topics.Later) return;
            _checkers[group] = new ScheduleChecker(sim, group) { Former = FormerOf(group), Siblings = () => SiblingsOf(group) };
        });
        sim.Moves.Arrived += (source, target, in batch) =>
        {
            if (target.Topic == Topics.Data) _checkers[source].Arrives(target, batch);
        };
        sim.Topics.Configured += changed =>
        {
            if (changed.Key != ScheduleConfigs.ResumeAt) return;
            foreach (Group group in sim.Topics.Of(Topics.Later)) _checkers[group].Resumes(ConfigValues.Long(changed.Value!));
        };
    }

    /// <summary>Schedules a record for the distant future, which replaces the one with the same id.</summary>
    public void WriteDistant(ReplicaHost leader, int id)
    {
        sim.Builder.Clear();
        long dueMs = sim.Clocks.TrueMs + (2 * ScheduleChecker.DistantMs);
        leader.AddKeyedRecord(Key, [], Header(ScheduleHeaders.DeliverAt, dueMs), Header(ScheduleHeaders.Id, id));
        if (!TryWriteId(leader, $"{id}")) Append(leader);
    }

    public void Stop() => _stopped = true;

    public void TakenOver(bool hasLostRecords)
    {
        if (!hasLostRecords) return;
        foreach (ScheduleChecker checker in _checkers.Values) checker.TakenOver();
    }

    public void Check()
    {
        foreach (Group group in sim.Topics.Of(Topics.Later))
        {
            long end = group.Check.CommittedEnd;
            sim.Retry(() => sim.AtLeader(group.Index, random, WriteLast), () => group.Check.CommittedEnd > end, "a write to the schedule");
            _checkers[group].Finish();
        }
    }

    private static KeyValuePair<string, byte[]?> Header(string name, long value) => new(name, Encoding.ASCII.GetBytes($"{value}"));

    private static void Append(ReplicaHost leader) =>
        leader.AppendBuilt(_ => { }, (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0));

    public bool IsCancelled(Group group, long offset) => _checkers.GetValueOrDefault(group)?.IsCancelled(offset) == true;

    private ScheduleChecker? FormerOf(Group group) => group.Check.Records.Former is null
        ? null
        : sim.Former!.Clients<ScheduleClient>()._checkers.Single(one => one.Key.Id == group.Id).Value;

    private IEnumerable<ScheduleChecker> SiblingsOf(Group group, int partitions = int.MaxValue) => _checkers
        .Where(one => one.Key != group && one.Key.Id.Topic == group.Id.Topic && one.Key.Id.Partition < partitions).Select(one => one.Value);

    private KeyValuePair<string, byte[]?> AnyTime() => Header(ScheduleHeaders.DeliverAt, sim.Clocks.TrueMs - 500 + random.Next(6_000));

    private void Write(ReplicaHost leader)
    {
        if (_stopped) return;
        sim.Builder.Clear();
        int id = random.Next(30);
        KeyValuePair<string, byte[]?>[] headers = random.Next(4) switch
        {
            0 => [Header(ScheduleHeaders.Cancel, id)],
            1 => [AnyTime()],
            _ => [AnyTime(), Header(ScheduleHeaders.Id, id)],
        };
        int bytes = random.Chance(0.02) ? Parameters.MaxMessageBytes - 150 - random.Next(700) : 100; // Around the limits of a copy.
        leader.AddKeyedRecord(Key, new byte[bytes], headers);
        for (int more = random.Chance(0.05) ? 12 : 0; more > 0; more--) leader.AddKeyedRecord(Key, [], AnyTime()); // For ReadyRecords.
        if (!TryWriteId(leader, $"{id}")) Append(leader);
    }

    /// <summary>Writes the batch as the gateway does if the other partitions may have its id.</summary>
    private bool TryWriteId(ReplicaHost leader, string id)
    {
        (NodeServices node, Group group, byte[] batch) = (leader.Node.Services!, leader.Group, sim.Builder.Build());
        MetadataImage image = node.Context.Metadata.Image;
        if (!image.TopicsById.TryGetValue(group.Id.Topic, out TopicImage? topic) || !ScheduleConfigs.SharesIds(topic)) return false;
        if (IdWrite.Of(node.Schedules, topic, group.Id.Partition, leader.View.Config, new(batch)) is not { } write) return false;
        List<Action> checks = [.. SiblingsOf(group, topic.Partitions.Length).Select(other => other.ExpectCancellation(id))];
        node.Tasks.Run(async () =>
        {
            await write.PrepareAsync();
            if (leader.HasEnded || leader.IsHanging || _stopped) return;
            leader.AppendBytes(batch, Finish, (bytes, sink) =>
                new BatchAppend(bytes, RequiredAcks.All, sink, 0) { Unconfirmed = write.RetryReason, NotBeforeMs = write.NotBeforeMs });
        });
        return true;

        void Finish(AppendResult appended) => node.Tasks.Run(async () =>
        {
            AppendResult answer = sim.Plant.Shell == ShellFault.AnswerBeforeCancel ? appended : await write.FinishAsync(appended);
            if (answer.Error != KafkaError.None) return;
            AcknowledgedIds++;
            checks.ForEach(check => check());
        });
    }

    /// <summary>A record for the distant future must not hold up one that is due.</summary>
    private void WriteLast(ReplicaHost leader)
    {
        sim.Builder.Clear();
        leader.AddKeyedRecord(Key, [], Header(ScheduleHeaders.DeliverAt, sim.Clocks.TrueMs + (2 * ScheduleChecker.DistantMs)));
        leader.AddKeyedRecord(Key, []);
        Append(leader);
    }
}
