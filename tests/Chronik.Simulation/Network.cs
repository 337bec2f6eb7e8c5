using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Replication;

namespace Chronik.Simulation;

/// <summary>A message between two nodes. It has exactly one of these parts.</summary>
internal sealed class Envelope
{
    public required int From { get; init; }

    public required int To { get; init; }

    public int Group { get; init; } = -1;

    public SentMessage? Raft { get; init; }

    /// <summary>A request of a service, or its answer.</summary>
    public Action? Call { get; init; }

    public SnapshotMessage? Snapshot { get; init; }

    /// <summary>For the controller.</summary>
    public MetadataCommand? Command { get; init; }

    public Ping? Ping { get; init; }

    /// <summary>The end of a connection, because the sender's process has ended.</summary>
    public bool IsEnd { get; init; }
}

/// <summary>Loses, delays, duplicates and reorders messages, and cuts links in either direction.</summary>
internal sealed class Network
{
    private readonly EventQueue _queue;
    private readonly Parameters _parameters;
    private readonly SimRandom _random;
    private readonly int[,] _cuts;
    private readonly long[,] _lastArrival;
    private readonly long[,] _lastSnapshot; // Snapshots have their own lane, which keeps its order.

    public Network(EventQueue queue, Parameters parameters, SimRandom random)
    {
        _queue = queue;
        _parameters = parameters;
        _random = random;
        _cuts = new int[parameters.Nodes, parameters.Nodes];
        _lastArrival = new long[parameters.Nodes, parameters.Nodes];
        _lastSnapshot = new long[parameters.Nodes, parameters.Nodes];
        Loss = parameters.Loss;
        DelayMax = parameters.DelayMax;
        Duplication = parameters.Duplication;
    }

    public double Loss { get; set; }

    public long DelayMax { get; set; }

    public double Duplication { get; set; }

    /// <summary>Messages sent so far.</summary>
    public long Sent { get; private set; }

    public bool IsCut(int from, int to) => _cuts[from, to] > 0;

    /// <summary>Cuts one direction. Cuts are counted, so that two faults do not undo each other.</summary>
    public void Cut(int from, int to) => _cuts[from, to]++;

    public void Restore(int from, int to) => _cuts[from, to] -= Math.Min(1, _cuts[from, to]);

    public void RestoreAll() => Array.Clear(_cuts);

    public void Send(Envelope envelope)
    {
        Sent++;
        if (IsCut(envelope.From, envelope.To) || _random.Chance(Loss)) return;
        Plan(envelope);
        if (_random.Chance(Duplication)) Plan(envelope);
    }

    private void Plan(Envelope envelope)
    {
        long at = _queue.Now + _random.Between(_parameters.DelayMin, DelayMax);
        if (envelope.From >= _parameters.FirstFar != envelope.To >= _parameters.FirstFar) at += _parameters.FarDelay;
        if (_random.Chance(0.002)) at += _random.Between(0, 20 * DelayMax);
        bool isSnapshot = envelope.Snapshot is not null;
        ref long last = ref (isSnapshot ? _lastSnapshot : _lastArrival)[envelope.From, envelope.To];
        if (isSnapshot || !_parameters.Reorders) at = Math.Max(at, last);
        last = at;
        _queue.Plan(at, new Event(EventKind.Message, envelope.To, 0, envelope));
    }
}
