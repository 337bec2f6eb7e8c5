using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Storage;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Node 1 returns with an old copy of its folder, and meets node 2, which was away. Only node 0 has the last records.</summary>
public sealed class OldFolderTests
{
    public static readonly string[] OwnPlants = [nameof(ReplicaFault.DiscardReplaced)];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Committed_records_that_the_majority_has_lost_are_set_aside(bool needsSnapshot) =>
        Scenario.Each(3, seed => Assert.True(KeepsLostRecords(seed, needsSnapshot)));

    [Fact]
    public void A_replica_that_discards_them_is_found() => Assert.False(KeepsLostRecords(1, false, Plant.Find(OwnPlants[0])));

    private static bool KeepsLostRecords(ulong seed, bool needsSnapshot, Plant? plant = null)
    {
        using Scenario scenario = new(Parameters.Calm(seed) with { CheckpointBytes = 1 << 20, WalFileBytes = 1 << 20 }, plant);
        (Node intact, Node old, Node away) = (scenario.Nodes[0], scenario.Nodes[1], scenario.Nodes[2]);
        RaftGroupChecker check = scenario.Sim.Groups[Scenario.Partition].Check;
        scenario.Lead(intact.Id, group: 0);
        scenario.Lead(intact.Id);
        scenario.Produce(1);
        scenario.Sim.RunFor(2_000_000);
        Action putBack = old.Disk.Copy();
        LogIndex copied = new(check.CommittedIndex);
        away.Crash(CrashKind.Kill);
        List<byte> lost = [];
        check.Commits = (in _, payload) => lost.AddRange(payload);
        scenario.Produce(3);
        check.Commits = null;
        intact.Crash(CrashKind.Kill);
        old.Crash(CrashKind.Kill);

        putBack();
        check.TakenOver(copied, [], readsOn: 0); // The other checks accept the loss.
        old.Start();
        away.Start();
        scenario.Produce(5);
        ReplicaHost leader = scenario.AwaitLeader();
        if (needsSnapshot) leader.Node.Do(leader.StartCheckpoint);
        scenario.Sim.RunFor(1_000_000);
        intact.Start();
        scenario.Until(() => scenario.Replica(intact.Id).Core.AppliedIndex.Value == check.CommittedIndex, "complete replica");
        Assert.Equal(needsSnapshot, scenario.Replica(intact.Id).Core.FirstIndex > copied);

        intact.Crash(CrashKind.PowerLoss);
        return intact.Disk.ReadAll($"{Node.DataDirectory}/{SetAsideFolder.Name}").Any(file => file.Bytes.SequenceEqual(lost));
    }
}
