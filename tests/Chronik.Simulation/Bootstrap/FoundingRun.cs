using Akka.Actor;
using Chronik.Broker.Bootstrap;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Simulation.Bootstrap;

/// <summary>Nodes that search for each other under faults. In virtual time; the same seed gives the same run.</summary>
internal sealed class FoundingRun
{
    private const long FoundedWithin = 120_000_000;

    private readonly EventQueue _queue = new();
    private readonly Trace _trace;
    private readonly HashSet<(int From, int To)> _cuts = [];
    private bool _isCalm;
    private int _clusters;

    private FoundingRun(FoundingParameters parameters, TextWriter? trace)
    {
        Parameters = parameters;
        _trace = new Trace(trace);
        Random = new SimRandom(parameters.Seed);
        Time = new VirtualTime(_queue);
        Seeds = [.. Enumerable.Range(parameters.FirstId, parameters.Seeds).Select(AddressOf)];
        Nodes = [.. Enumerable.Range(parameters.FirstId, parameters.Nodes).Select(id => new FoundingNode(this, id))];
    }

    public FoundingParameters Parameters { get; }

    public SimRandom Random { get; }

    public BufferPool Buffers { get; } = new();

    public TimeProvider Time { get; }

    public FoundingChecker Check { get; } = new();

    public IReadOnlyList<Address> Seeds { get; }

    private IReadOnlyList<FoundingNode> Nodes { get; }

    public static Address AddressOf(int id) => new("akka.tcp", "chronik", "10.0.0.1", 7000 + id);

    public static Outcome Run(ulong seed, Plant? plant, TextWriter? trace)
    {
        FoundingRun run = new(FoundingParameters.Draw(seed), trace);
        SimulationFailure? failure = null;
        try
        {
            run.Run();
        }
        catch (Exception found)
        {
            failure = found as SimulationFailure ?? new SimulationFailure($"{found.GetType().Name}: {found.Message}", found);
        }
        finally
        {
            foreach (FoundingNode node in run.Nodes) node.Crash();
        }

        return new Outcome(failure, run.Events, 0, run._queue.Now / 1e6, run._trace.Fingerprint);
    }

    public long Events { get; private set; }

    public string NewClusterId() => $"cluster{++_clusters}";

    public void After(long delay, Action action) => _queue.Plan(_queue.Now + delay, new Event(EventKind.Action, -1, 0, action));

    public void StartLater(FoundingNode node) => After(Random.Between(10_000, _isCalm ? 1_000_000 : Parameters.DownMax), () =>
    {
        if (node.Refusal is not null) node.Crash();
        node.Start();
    });

    public void Send(FoundingNode from, Address address, object message)
    {
        if (Find(address) is not { } to || _cuts.Contains((from.Id, to.Id))) return;
        if (!_isCalm && Random.Chance(Parameters.Loss)) return;
        for (int i = !_isCalm && Random.Chance(Parameters.Duplication) ? 2 : 1; i > 0; i--)
            After(Random.Between(100, _isCalm ? 1_000 : Parameters.DelayMax), () =>
            {
                if (_cuts.Contains((from.Id, to.Id))) return;
                if (_trace.IsOn) Log(to, $"{message.GetType().Name} from {from.Id}: {message}");
                to.Receive(message, from);
            });
    }

    /// <summary>Disturbs a node right after a write, before others hear of it.</summary>
    public void Disturb(FoundingNode node)
    {
        if (_isCalm || !Random.Chance(Parameters.Disturbances)) return;
        bool cuts = Random.Chance(0.6);
        After(Random.Between(0, Parameters.DelayMax / 2), () =>
        {
            // Isolates the nodes that know of the cluster.
            if (cuts) Cut([.. Nodes.Where(other => other == node || other.Identity is { IsFormed: true })]);
            else Restart(node, lost => lost.Crash());
        });
    }

    /// <summary>True when enough nodes run to elect a leader of the cluster.</summary>
    public bool IsLed(NodeIdentity cluster) =>
        FoundingChecker.HasMajority(cluster, Nodes.Where(node => node is { IsUp: true, Refusal: null }).Select(node => node.Identity!));

    public void Log(FoundingNode node, string what)
    {
        if (_trace.IsOn) _trace.Line(_queue.Now, $"{node.Id}", "-", "", what);
    }

    private void Run()
    {
        if (Parameters.Grows) BeginAlone();
        foreach (FoundingNode node in Nodes) After(Random.Between(0, Parameters.DownMax), node.Start);
        Repeat(Parameters.CrashEvery, () => Restart(Random.Pick(Nodes), node => node.Crash()));
        Repeat(Parameters.TearEvery, () => Random.Pick(Nodes).Tear());
        Repeat(Parameters.WipeEvery, () =>
        {
            if (Random.Pick(Nodes) is var node && MayLoseFolder(node)) Restart(node, lost => lost.Wipe());
        });
        Repeat(Parameters.TellEvery, () => TellAnything(Random.Pick(Nodes)));
        Repeat(Parameters.CutEvery, CutAnywhere);
        if (Random.Chance(0.3)) CutAnywhere();
        Step(until: _queue.Now + Parameters.Duration, () => false);
        _isCalm = true;
        _cuts.Clear();
        Repeat(1_000_000, TellAll);
        foreach (FoundingNode node in Nodes) node.Start();
        if (!Step(_queue.Now + FoundedWithin, () => Nodes.All(node => node.Identity is { IsFormed: true })))
            throw new SimulationFailure($"not all nodes belong to a cluster: {Describe()}");
        if (Check.AbleToLead.Count != 1) throw new SimulationFailure($"no cluster can have a leader: {Describe()}");
        if (Parameters is { TakesOver: true, Nodes: > 1 }) TakeOver();
    }

    /// <summary>The first node creates a cluster. Then its name, or those of the others, cannot be resolved for a while.</summary>
    private void BeginAlone()
    {
        FoundingNode first = Nodes[0];
        first.IsAlone = true;
        first.Start();
        if (!Step(FoundedWithin, () => first.Identity is { IsFormed: true }))
            throw new SimulationFailure("a single node creates no cluster");
        first.IsAlone = false;
        Cut([first]);
    }

    /// <summary>A standby takes over although the other nodes run. Each of them must stop when it learns of that.</summary>
    private void TakeOver()
    {
        string old = Check.AbleToLead[0];
        if (!Step(_queue.Now + FoundedWithin, () => Nodes.Any(IsInOld))) throw new SimulationFailure($"nobody is in {old}: {Describe()}");
        FoundingNode standby = Nodes.First(IsInOld);
        standby.TakeOver();
        standby.Start();
        if (!Step(_queue.Now + FoundedWithin, () => Nodes.All(node => node.Identity!.ClusterId != old || node.Refusal is not null)))
            throw new SimulationFailure($"node {standby.Id} took over, and not all others have stopped: {Describe()}");

        bool IsInOld(FoundingNode node) => node is { IsUp: true, Refusal: null } && node.Identity!.ClusterId == old;
    }

    /// <summary>
    /// A seed node must not start with an empty folder while it can reach no other node. Without seed nodes, this holds for the lowest ids.
    /// </summary>
    private bool MayLoseFolder(FoundingNode node) =>
        Seeds.Count > 0 ? !Seeds.Contains(node.Address) : node.Id > Parameters.Expect;

    private void Restart(FoundingNode node, Action<FoundingNode> crash)
    {
        if (!node.IsUp) return;
        Log(node, "down");
        crash(node);
        foreach (FoundingNode other in Nodes)
        {
            if (Random.Chance(0.5)) other.Receive(new AssociationLost(node.Address), null);
            if (Random.Chance(0.5)) other.Receive(new MemberUnreachable(node.Address), null);
            if (Random.Chance(0.2)) other.Receive(new MemberGone(node.Address), null);
        }

        StartLater(node);
    }

    /// <summary>
    /// Tells a node some addresses: a subset of the nodes, missing nodes or none, as DNS may; or the members, as Akka.Cluster does.
    /// </summary>
    private void TellAnything(FoundingNode node)
    {
        List<Address> some = [.. Enumerable.Range(0, Parameters.Nodes + 4).Where(_ => Random.Chance(Parameters.Knows)).Select(AddressOf)];
        if (Seeds.Count == 0) node.Receive(new ContactPoints(some), null);
        else Introduce([.. Nodes.Where(other => some.Contains(other.Address))]);
    }

    private void TellAll()
    {
        foreach (FoundingNode node in Nodes) node.Receive(new ContactPoints([.. Nodes.Select(other => other.Address)]), null);
        Introduce(Nodes);
    }

    private static void Introduce(IReadOnlyList<FoundingNode> members)
    {
        foreach (FoundingNode node in members)
        {
            foreach (FoundingNode other in members)
                if (other != node) node.Receive(new MemberSeen(other.Address), null);
            node.Receive(new MemberSeen(node.Address), null);
        }
    }

    private void CutAnywhere() => Cut([.. Nodes.Where(_ => Random.Chance(0.5))]);

    private void Cut(List<FoundingNode> some)
    {
        bool isOneWay = Random.Chance(0.3);
        List<(int, int)> cuts = [];
        foreach (FoundingNode a in some)
            foreach (FoundingNode b in Nodes.Except(some)) cuts.AddRange(isOneWay ? [(a.Id, b.Id)] : [(a.Id, b.Id), (b.Id, a.Id)]);
        _cuts.UnionWith(cuts);
        After(Random.Between(500_000, 20_000_000), () => _cuts.ExceptWith(cuts));
    }

    private void Repeat(long mean, Action action)
    {
        if (mean == 0) return;
        bool began = _isCalm;
        After(Random.Exponential(mean), Again);

        void Again()
        {
            if (_isCalm != began) return;
            After(Random.Exponential(mean), Again);
            action();
        }
    }

    private bool Step(long until, Func<bool> condition)
    {
        while (!condition())
        {
            if (_queue.NextAt > until) return false;
            ((Action)_queue.Take().What!)();
            Events++;
            _trace.Note(_queue.Now, Events);
        }

        return true;
    }

    private FoundingNode? Find(Address address) => Nodes.FirstOrDefault(node => node.Address.Equals(address));

    private string Describe() => string.Join("; ", Nodes.Select(
        node => $"{node.Id}: {(node.Identity?.ClusterId is { Length: > 0 } cluster ? cluster : "none")}"
            + (node.IsUp ? "" : ", down") + (node.Refusal is { } reason ? $", goes because {reason}" : "")));
}
