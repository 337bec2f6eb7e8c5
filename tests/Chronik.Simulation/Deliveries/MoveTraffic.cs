using Chronik.Broker.Partitions;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Services;

namespace Chronik.Simulation.Deliveries;

/// <summary>Gives moves to the production router, kills either leader at each step, and reports the moves that arrive.</summary>
internal sealed class MoveTraffic
{
    private readonly Simulation _sim;
    private readonly SimRandom _random;
    private readonly Dictionary<long, Group> _sources = []; // By producer id. Names would not tell a topic from its successor.

    public MoveTraffic(Simulation sim, SimRandom random)
    {
        (_sim, _random) = (sim, random);
        sim.Topics.ForEach(target => target.Check.Records.Committed += (in batch) =>
        {
            if (_sources.TryGetValue(batch.ProducerId, out Group? source)) Arrived?.Invoke(source, target, batch);
        });
    }

    public delegate void Arrival(Group source, Group target, in RecordBatchView batch);

    public event Action<Group, Delivery>? Sent;

    public event Arrival? Arrived;

    public bool KillsLeaders { get; set; } = true;

    /// <summary>A move has reached one of its steps at this node.</summary>
    public void MayKill(Node node)
    {
        if (KillsLeaders && _random.Chance(0.01)) _sim.Faults.KillSoon(node);
    }

    public void Send(ReplicaHost source, Delivery move)
    {
        _sources[new RecordBatchView(move.Batch).ProducerId] = source.Group;
        Sent?.Invoke(source.Group, move);
        MayKill(source.Node);
        NodeServices services = source.Node.Services!;
        services.Tasks.Run(async () =>
        {
            DeliverySent sent = await services.Moves.SendAsync(move);
            if (_sim.Trace.IsOn && !source.HasEnded) source.Line($"moves {move.Records} records to {move.Target}: {sent.Error}");
            source.Take(() => source.Input(() => source.Replica.DeliverySent(move, sent.Error, sent.Message)));
        });
    }

    /// <summary>What a group's leader says about its movers.</summary>
    public string ProblemsOf(Group group) =>
        string.Join("; ", _sim.Leader(group.Index)?.Replica.DescribeSenders(0)?.Select(one => $"{one.Waiting} wait, {one.Problem}") ?? []);
}
