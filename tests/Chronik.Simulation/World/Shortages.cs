using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Simulation.World;

/// <summary>Faults that bring a node to one of its limits for a while.</summary>
internal sealed class Shortages(Simulation sim, SimRandom random)
{
    private const string OtherTopic = "other";

    public void FillDisk()
    {
        NodeSpace space = Space(out long micros);
        space.Fill(refusesCheckpoints: random.Chance(0.5), isKnown: random.Chance(0.3));
        if (random.Chance(0.7)) sim.After(random.Between(0, micros), sim.Clients.DeleteAll);
    }

    public void ReachReserve() => Space(out _).ReachReserve(random.Between(0, NodeSpace.ReserveBytes));

    public void FillWal() => Space(out _).FillWal();

    /// <summary>The index of a topic that is not simulated leaves only a few keys of room below one of the thresholds.</summary>
    public void FillIndexMemory()
    {
        if (random.Pick(sim.Nodes).Context?.KeyMemory is not KeyMemory { Used: > 0, IsShort: false } memory) return;
        long bytes = memory.Versions.Percent(90 + (5 * (int)random.Between(0, 2))) - random.Next(1_000) - memory.Used;
        memory.AddForVersions(OtherTopic, bytes);
        sim.Used.Add(Feature.IndexMemory);
        sim.After(Duration(), () => memory.AddForVersions(OtherTopic, -bytes));
    }

    /// <summary>So many schedules that are not simulated fill the account, that each partition's share is a few records.</summary>
    public void FillScheduleMemory()
    {
        if (random.Pick(sim.Nodes).Context?.ScheduleMemory is not { Account.Used: > 0 } memory) return;
        if (memory.Account.UsedBy(OtherTopic) > 0) return;
        long share = WaitingRecords.RecordBytes * random.Between(2, 8);
        List<ScheduleMemory.Holder> others = [];
        for (long used = 0; used < memory.Account.Percent(90); used += share) others.Add(new(OtherTopic, () => { }));
        others.ForEach(other => memory.Resize(other, share));
        sim.After(Duration(), () => others.ForEach(other => memory.Resize(other, 0)));
    }

    /// <summary>Clients that are not simulated leave no room for new producers, groups and transactional ids.</summary>
    public void FillClientMemory()
    {
        Node node = random.Pick(sim.Nodes);
        if (node.Context is not { } context) return;
        MemoryAccount[] accounts = [context.ProducerMemory, context.ShareMemory, node.OffsetMemory, node.TransactionMemory];
        long micros = Duration();
        foreach (MemoryAccount account in accounts.Where(account => account.UsedBy(OtherTopic) == 0))
        {
            long bytes = account.Percent(96);
            account.Add(OtherTopic, bytes);
            sim.After(micros, () => account.Add(OtherTopic, -bytes));
        }

        sim.Used.Add(Feature.ClientMemory);
    }

    private NodeSpace Space(out long micros)
    {
        NodeSpace space = random.Pick(sim.Nodes).Disk.Space;
        micros = Duration();
        sim.After(micros, space.Free);
        return space;
    }

    private long Duration() => random.Between(100_000, sim.Parameters.FullDiskMax);
}
