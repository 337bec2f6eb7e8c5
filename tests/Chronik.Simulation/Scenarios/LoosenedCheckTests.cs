using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;
using Chronik.Simulation.Deliveries;
using Chronik.Simulation.Store;
using Chronik.Simulation.World;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>
/// Each test forces a case that a check excuses, and asserts that the run has met it. A second run has a planted fault, which the check
/// must still find.
/// </summary>
public sealed class LoosenedCheckTests
{
    public static readonly string[] OwnPlants = [nameof(ShellFault.AnswerBeforeCancel)];

    [Fact]
    public void An_unrecorded_first_upload_may_lose_its_deleted_records()
    {
        ReplaceFirstUpload(Plant.None);
        AssertFound(nameof(BackupFault.DeleteBeforeCopy), "the deletion of 15 to 25 counts", ReplaceFirstUpload);
    }

    [Fact]
    public void A_letter_may_be_repeated_only_in_another_partition_of_its_first_topic()
    {
        Assert.Equal([0, 1], RedirectLetter(Plant.None, addsPartition: true));
        Assert.Equal([0], RedirectLetter(Plant.None, addsPartition: false));
        AssertFound(nameof(ReplicaFault.RenumberDelivery), "has two letters", plant => RedirectLetter(plant, addsPartition: false));
    }

    [Fact]
    public void Only_an_unacknowledged_record_may_outlast_its_replacement_in_another_partition()
    {
        ReplaceScheduledRecords(Plant.None);
        AssertFound(OwnPlants[0], "the record at 0 still waits", ReplaceScheduledRecords);
    }

    [Fact]
    [Trait("Tier", "2")]
    public void An_undo_may_come_too_late_but_no_object_may_expire_early()
    {
        DelayUndo(Plant.None);
        AssertFound(nameof(ShellFault.DeleteEarly), "sooner than keep-deleted allows", DelayUndo);
    }

    [Fact]
    [Trait("Tier", "2")]
    public void A_backup_may_wait_for_a_faster_network_but_must_then_repair_the_store()
    {
        BackUpWithoutLeases(Plant.None);
        AssertFound(nameof(ShellFault.TrustStore), "shows nothing pending", BackUpWithoutLeases);
    }

    private static void AssertFound(string plant, string violation, Action<Plant> run) =>
        Assert.Contains(violation, Assert.Throws<SimulationFailure>(() => run(Plant.Find(plant)!)).Message, StringComparison.Ordinal);

    /// <summary>A leader dies after its upload of 0 to 20. Records are deleted up to 15, so the next upload begins at 10.</summary>
    private static void ReplaceFirstUpload(Plant plant)
    {
        using Scenario scenario = new(Parameters.Calm(1, partitions: 2) with { Store = new StoreParameters() }, plant);
        (Simulation sim, SimulatedStore store) = (scenario.Sim, scenario.Sim.Store!);
        (Group deleted, Group uncopied) = (sim.Groups[1], sim.Groups[2]);
        store.AwayUntil = long.MaxValue;
        WriteBatches(2);
        store.AwayUntil = 0;
        scenario.Until(() => store.Bucket.List(StoreKeys.Partition(deleted.Id), late: 0).Count > 0, "first upload");
        store.AwayUntil = long.MaxValue;
        Node first = scenario.AwaitLeader().Node;
        first.Crash(CrashKind.Kill);
        ReplicaHost leader = scenario.AwaitLeader(without: first.Id);
        first.Start();

        WriteBatches(1);
        scenario.Produce(1, uncopied.Index);
        foreach (Node node in scenario.Nodes) node.Replicas[uncopied.Index]!.Hang();
        leader.Node.Do(() => leader.DeleteRecords(new KafkaOffset(15)));
        scenario.Until(() => store.Check.Of(deleted).LogStart.Value == 15, "deletion");
        Assert.Empty(store.Check.Of(deleted).EverNamed);
        store.AwayUntil = 0;
        scenario.Until(() => store.Check.Of(deleted).EverNamed is [{ First.Value: 10 }], "second upload");

        // The log has recorded this upload, so its records must stay until the other partition is copied.
        leader.Node.Do(() => leader.DeleteRecords(new KafkaOffset(25)));
        sim.RunFor(10_000_000);
        RestorePlan plan = store.Check.Restore.Plan()!;
        Assert.Equal((10, 0), (plan.Find(deleted.Id).Begin.Value, plan.Find(uncopied.Id).End.Value));

        void WriteBatches(int count)
        {
            ReplicaHost host = scenario.AwaitLeader();
            long goal = deleted.Check.Acknowledged + (10 * count);
            for (int i = 0; i < count; i++) host.Node.Do(() => host.Produce(records: 10, valueBytes: 8));
            scenario.Until(() => deleted.Check.Acknowledged == goal, "acknowledgement");
        }
    }

    /// <summary>The answer for a letter is lost, and the operator names a second topic, and then the first one again.</summary>
    /// <returns>The partitions of the first topic that have got the letter.</returns>
    private static List<int> RedirectLetter(Plant plant, bool addsPartition)
    {
        // A run with an operator has both topics for letters. The operator is never started.
        using Scenario scenario = new(Parameters.Calm(1, partitions: 2).WithLetters() with { OperatorEvery = 1 }, plant);
        Simulation sim = scenario.Sim;
        Group source = sim.Topics.Of(Topics.Data)[1];
        List<Group> arrivals = []; // Of the first batch of letters.
        HashSet<string> reached = [];
        List<ReplicaHost> senders = [];
        long? firstProducer = null;
        sim.Shares!.Begin();
        sim.Moves.KillsLeaders = false;
        sim.Moves.Arrived += (from, target, in batch) =>
        {
            if (from != source) return;
            reached.Add(target.Topic);
            firstProducer ??= batch.ProducerId;
            if (batch.ProducerId == firstProducer && batch.BaseSequence == 0) arrivals.Add(target);
        };
        sim.Moves.Sent += (from, _) =>
        {
            if (from != source || senders.Count == 2) return;
            senders.Add(sim.Leader(source.Index)!);
            senders[^1].Hang(); // The answer waits in its mailbox, until another replica leads.
        };
        for (int records = 0; senders.Count == 0; records++)
        {
            Assert.True(records < 500, "no record has failed");
            if (sim.Leader(source.Index) is { } leader) leader.Node.Do(() => leader.Produce(1, 100));
            sim.RunUntil(() => senders.Count > 0, within: 500_000);
        }

        Redirect(Topics.Letters[0], Topics.Letters[1]);
        if (addsPartition) AddPartition(scenario, Topics.Letters[0]);
        Redirect(Topics.Letters[1], Topics.Letters[0]);
        sim.RunFor(5_000_000);
        return [.. arrivals.Where(target => target.Topic == Topics.Letters[0]).Select(target => target.Id.Partition)];

        void Redirect(string from, string to)
        {
            scenario.Until(() => reached.Contains(from), "letter");
            ReplicaHost sender = senders[^1];
            Set(ConfigResource.OfTopic(from), DeadLetterConfigs.Consent, "false");
            Set(ConfigResource.OfTopic(to), DeadLetterConfigs.Consent, "true");
            Set(ConfigResource.OfGroup(ShareClient.GroupId), DeadLetterConfigs.Topic, to);
            scenario.AwaitLeader(source.Index, without: sender.Node.Id);
            sender.Node.Do(sender.Resume);
        }

        void Set(ConfigResource resource, string key, string value)
        {
            ReplicaHost controller = scenario.AwaitLeader(0);
            controller.Node.Do(() => controller.Commands.Submit(Operator.Setting(resource, key, value)));
            scenario.Until(() => controller.Commands.IsIdle, "new setting");
        }
    }

    /// <summary>Full disks delay the answer for a committed record. Then another partition gets its id, and an acknowledged one.</summary>
    private static void ReplaceScheduledRecords(Plant plant)
    {
        using Scenario scenario = new(Parameters.Calm(1) with { HasSchedule = true, OperatorEvery = 1 }, plant); // Room for more groups.
        Simulation sim = scenario.Sim;
        ScheduleClient client = sim.Workloads.OfType<ScheduleClient>().Single();
        client.BeginChecks();
        AddPartition(scenario, Topics.Later);
        (Group first, Group second) = (sim.Topics.Of(Topics.Later)[0], sim.Topics.Of(Topics.Later)[1]);
        Write(first, id: 1);
        foreach (Node node in scenario.Nodes) node.Disk.Space.Limit([first.Id]);
        Write(first, id: 2);
        Assert.Equal((2, 1, 1), (first.Check.CommittedEnd, first.Check.ShownEnd, client.AcknowledgedIds));

        Write(second, id: 2);
        Assert.Equal((2, false), (client.AcknowledgedIds, client.IsCancelled(first, 1)));

        sim.Heal();
        Write(second, id: 1);
        Assert.True(client.IsCancelled(first, 0));

        void Write(Group group, int id)
        {
            sim.RunFor(3_000_000);
            ReplicaHost leader = scenario.AwaitLeader(group.Index);
            leader.Node.Do(() => client.WriteDistant(leader, id));
            sim.RunFor(1_000_000);
        }
    }

    /// <summary>Compaction replaces the objects of the plan many times before the new topic exists.</summary>
    private static void DelayUndo(Plant plant)
    {
        Parameters run = Parameters.Calm(1).WithCompactedCopy() with
        {
            ProduceEvery = 20_000,
            Keys = 8,
            Store = new StoreParameters { HasUndo = true, DelaysUndo = true, KeepMicros = 1_000_000 },
        };
        using Scenario scenario = new(run, plant);
        scenario.Sim.Run();
        Assert.True(scenario.Sim.Undo!.IsTooLate);
    }

    private static void BackUpWithoutLeases(Plant plant)
    {
        Parameters run = Parameters.Calm(1, partitions: 2) with
        {
            DelayMax = 420_000, // A round trip mostly takes longer than a lease.
            Duration = 5_000_000,
            ProduceEvery = 100_000,
            Store = new StoreParameters { UploadMicros = 60_000_000, AwaitsInterval = false },
        };
        using Scenario scenario = new(run, plant);
        scenario.Sim.Run();
        Assert.Equal(run.DelayMin, scenario.Sim.Network.DelayMax);
    }

    /// <summary>Gives a topic a second partition, unless it has one.</summary>
    private static void AddPartition(Scenario scenario, string topic) => scenario.Ask(
        new CreatePartitions([new MorePartitions(topic, 2, [[.. scenario.Nodes.Select(node => node.Self)]])]),
        image => image.Topics.GetValueOrDefault(topic)?.Partitions.Length == 2);
}
