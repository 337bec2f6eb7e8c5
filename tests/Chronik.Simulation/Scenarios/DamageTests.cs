using Chronik.Raft;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Disks that lose or change data.</summary>
public sealed class DamageTests
{
    [Fact]
    [Trait("Tier", "2")]
    public void A_flipped_bit_on_a_minority_loses_no_record() => Scenario.Seeds(30, drawn => drawn with
    {
        BitFlipEvery = 1_000_000,
        WipeEvery = 0,
        MembershipEvery = 0,
        CheckpointEvery = 500_000,
    });

    [Fact]
    public void A_flipped_bit_anywhere_in_a_followers_files_is_harmless_or_found_and_repaired()
    {
        int found = 0;
        Scenario.Each(40, seed =>
        {
            using Scenario scenario = new(Parameters.Calm(seed) with { BitFlipEvery = 1, CheckpointBytes = 2 << 10 });
            scenario.AwaitLeader();
            scenario.Produce(40);
            scenario.Sim.RunFor(1_000_000);
            int victim = scenario.Other(scenario.AwaitLeader().Node.Id);
            Assert.True(scenario.Nodes[victim].Disk.FlipBit());
            scenario.Nodes[victim].Crash(CrashKind.Kill);
            scenario.Nodes[victim].Start();
            if (!scenario.Nodes[victim].IsUp) found++;
            scenario.Produce(5);
            scenario.Finish();
        });
        Assert.InRange(found, 1, 40);
    }

    [Fact]
    public void A_node_that_lost_its_vote_does_not_vote_again_in_that_term()
    {
        using Scenario scenario = new(11);
        int first = scenario.AwaitLeader().Node.Id;
        scenario.Produce(3);
        scenario.Isolate(first);
        int second = scenario.AwaitLeader(Scenario.Partition, first).Node.Id;
        int voter = scenario.Other(first, second);
        scenario.Nodes[voter].Wipe("its disk was lost");
        scenario.Nodes[voter].Start();
        scenario.Sim.Network.RestoreAll();
        scenario.Isolate(second);

        // These two are a majority, but one of them has forgotten its promise.
        long terms = scenario.Sim.Groups[Scenario.Partition].Check.Elections.Won;
        scenario.Sim.RunFor(20_000_000);
        Assert.Equal(terms, scenario.Sim.Groups[Scenario.Partition].Check.Elections.Won);
        Assert.True(scenario.Replica(voter).Core.IsRecovering);

        scenario.Finish();
        Assert.False(scenario.Replica(voter).Core.IsRecovering);
    }

    [Fact]
    [Trait("Tier", "2")]
    public void Wiped_nodes_vote_only_after_they_are_restored() => Scenario.Seeds(30, drawn => drawn with
    {
        WipeEvery = 2_000_000,
        BitFlipEvery = 0,
        PartitionEvery = 3_000_000,
        KillEvery = 3_000_000,
    });

    [Fact]
    public void A_follower_behind_the_leaders_log_catches_up_and_an_interrupted_snapshot_resumes()
    {
        using Scenario scenario = new(Parameters.Calm(5) with { CheckpointBytes = 64 << 10 });
        int leader = scenario.AwaitLeader().Node.Id;
        int behind = scenario.Other(leader);
        scenario.Nodes[behind].Crash(CrashKind.Kill);
        const int Batches = 300;
        scenario.Produce(Batches, valueBytes: 500);
        leader = scenario.AwaitLeader().Node.Id;
        foreach (Node node in scenario.Nodes) node.Do(() => node.Replicas[Scenario.Partition]!.StartCheckpoint());
        scenario.Until(() => scenario.Replica(leader).Core.FirstIndex.Value > Batches, "checkpoint");
        scenario.Nodes[behind].Start();
        for (int cut = 1; cut <= 3; cut++)
        {
            int wanted = cut * Batches / 5;
            scenario.Until(() => scenario.Replica(behind).Snapshots.RecordsReceived >= wanted, "progress of the snapshot");
            scenario.Isolate(behind);
            scenario.Sim.RunFor(5_000_000);
            scenario.Sim.Network.RestoreAll();
        }

        scenario.Until(() => scenario.Replica(behind).AppliedNext.Value >= Batches, "snapshot");
        Assert.Equal(Batches, scenario.Replica(behind).Snapshots.RecordsReceived);
        scenario.Finish();
    }

    [Fact]
    public void A_snapshot_resumes_after_restarts_of_both_sides_and_a_flipped_bit() => Scenario.Each(10, seed =>
    {
        using Scenario scenario = new(Parameters.Calm(seed) with { CheckpointBytes = 32 << 10 });
        int behind = scenario.Other(scenario.AwaitLeader().Node.Id);
        scenario.Nodes[behind].Crash(CrashKind.Kill);
        const int Batches = 400;
        scenario.Produce(Batches, valueBytes: 500);
        foreach (Node node in scenario.Nodes) node.Do(() => node.Replicas[Scenario.Partition]!.StartCheckpoint());
        int[] others = [.. scenario.Nodes.Select(node => node.Id).Where(id => id != behind)];
        scenario.Until(() => others.All(id => scenario.Replica(id).Core.FirstIndex.Value > Batches), "checkpoints");
        scenario.Nodes[behind].Start();
        long received = 0;
        for (int restart = 1; restart <= 3; restart++)
        {
            int wanted = restart * Batches / 4;
            scenario.Until(() => scenario.Replica(behind).Log.NextOffset.Value >= wanted, "progress of the snapshot");
            int restarted = restart == 2 ? scenario.AwaitLeader().Node.Id : behind;
            long before = scenario.Replica(behind).Log.NextOffset.Value;
            if (restarted == behind) received += scenario.Replica(behind).Snapshots.RecordsReceived;
            scenario.Nodes[restarted].Crash(restart == 3 ? CrashKind.PowerLoss : CrashKind.Kill);
            scenario.Sim.RunFor(500_000);
            scenario.Nodes[restarted].Start();

            // Only the data since the last checkpoint is sent again. Chunks on their way may also have arrived.
            long underWay = scenario.Sim.Parameters.ChunksUnderWay * scenario.Sim.Parameters.ChunkBytes / 500;
            Assert.InRange(scenario.Replica(behind).Log.NextOffset.Value, before - (3 * (32 << 10) / 500), before + underWay);
            if (restart == 2) scenario.Sim.ChunksToFlip = 1;
        }

        scenario.Until(() => scenario.Replica(behind).AppliedNext.Value >= Batches, "snapshot");
        received += scenario.Replica(behind).Snapshots.RecordsReceived;
        Assert.InRange(received, Batches, Batches + (2 * 3 * (32 << 10) / 500));
        Assert.Equal(0, scenario.Sim.ChunksToFlip);
        scenario.Finish();
    });

    [Fact]
    [Trait("Tier", "2")]
    public void A_failed_sync_stops_a_node_and_loses_nothing() => Scenario.Seeds(15, drawn => drawn with
    {
        FailedSyncEvery = 1_000_000,
        BitFlipEvery = 0,
        WipeEvery = 0,
    });

    [Fact]
    public void A_node_that_is_wiped_twice_is_repaired_twice()
    {
        using Scenario scenario = new(13);
        scenario.AwaitLeader();
        for (int round = 0; round < 2; round++)
        {
            scenario.Produce(20);
            int victim = scenario.Other(scenario.AwaitLeader().Node.Id);
            scenario.Nodes[victim].Wipe("its disk was lost");
            scenario.Nodes[victim].Start();
            scenario.Until(() => !scenario.Nodes[victim].Hosted.IsRecovering(Scenario.Partition), "repair");
            Assert.Equal(RaftRole.Follower, scenario.Replica(victim).Core.Role);
        }

        scenario.Finish();
    }

    [Fact]
    public void A_node_may_be_wiped_again_while_it_is_restored()
    {
        // Messages to the earlier incarnation must have no effect on this one; the checks would notice.
        for (int after = 0; after < 120; after++)
        {
            using Scenario scenario = new(13);
            scenario.AwaitLeader();
            scenario.Produce(10);
            int victim = scenario.Other(scenario.AwaitLeader().Node.Id);
            for (int life = 0; life < 2; life++)
            {
                scenario.Nodes[victim].Wipe("its disk was lost");
                scenario.Nodes[victim].Start();
                scenario.Sim.RunFor(after * 1_000);
            }

            scenario.Finish();
        }
    }

    [Fact]
    public void A_partly_restored_node_starts_over_when_the_next_leader_has_deleted_more()
    {
        using Scenario scenario = new(Parameters.Calm(7) with
        {
            CompactEvery = 1,
            Keys = 100,
            SegmentBytes = 2 << 10,
            ChunkBytes = 500,
            ChunksUnderWay = 1,
        });
        scenario.Lead(0);
        scenario.Produce(300);
        scenario.Sim.RunFor(1_000_000);
        for (int node = 2; node >= 0; node--) Compact(node);
        for (int node = 2; node >= 0; node--) Checkpoint(node); // The leader is the last one, and asks how far all have come.
        Compact(1);
        long dropped = scenario.Replica(1).Log.Cleaning.TombstonesTo.Value;
        Assert.Equal(0, scenario.Replica(0).Log.Cleaning.TombstonesTo.Value);

        scenario.Nodes[2].Wipe("its disk was lost");
        scenario.Nodes[2].Start();
        scenario.Until(() => scenario.Replica(2).Log.NextOffset.Value > 0, "part of a snapshot");
        Assert.InRange(scenario.Replica(2).Log.NextOffset.Value, 1, dropped - 1);
        scenario.Isolate(2);
        scenario.Lead(1);
        scenario.Sim.Network.RestoreAll();
        scenario.Until(() => !scenario.Nodes[2].Hosted.IsRecovering(Scenario.Partition), "repair");
        scenario.Finish();

        void Checkpoint(int node)
        {
            scenario.Nodes[node].Do(() => scenario.Replica(node).StartCheckpoint());
            scenario.Sim.RunFor(500_000);
        }

        void Compact(int node)
        {
            Checkpoint(node);
            for (int pass = 0; pass < 10; pass++) scenario.Nodes[node].Do(() => scenario.Replica(node).Compact());
            scenario.Sim.RunFor(500_000);
        }
    }
}
