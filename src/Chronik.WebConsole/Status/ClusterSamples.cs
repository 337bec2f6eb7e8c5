namespace Chronik.WebConsole;

/// <summary>The samples of all nodes from the last 15 minutes. Keeps those of nodes that were lost or restarted. Thread-safe.</summary>
/// <remarks>Times are counted in steps of this node's clock, because the clocks of nodes may differ.</remarks>
internal sealed class ClusterSamples(TimeProvider time)
{
    private const int Step = Samples.StepSeconds;
    private const int FreshSteps = 3; // Nodes take samples at different moments, and this node asks once per step.
    private const int IdleAtOnce = 2;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, NodeHistory> _nodes = [];
    private readonly Dictionary<int, long> _clockOffsets = []; // How many steps each node's clock is behind.
    private int _turn;

    private long Now => time.GetUtcNow().ToUnixTimeSeconds() / Step;

    /// <summary>
    /// Chooses the other nodes to ask in this step: all that were busy when last heard, and two idle ones in turn. So an idle node asks
    /// no more often in a large cluster than in a small one.
    /// </summary>
    public List<int> Due(IEnumerable<int> peers)
    {
        List<int> due = [];
        List<int> idle = [];
        lock (_lock)
        {
            foreach (int node in peers)
            {
                if (_nodes.TryGetValue(node, out NodeHistory? history) && history.IsIdle) idle.Add(node);
                else due.Add(node);
            }

            idle.Sort();
            for (int i = 0; i < Math.Min(IdleAtOnce, idle.Count); i++)
            {
                _turn = (_turn + 1) % idle.Count;
                due.Add(idle[_turn]);
            }
        }

        return due;
    }

    /// <summary>How many of its newest samples to ask a node for.</summary>
    public int Missing(int node)
    {
        lock (_lock)
        {
            return _nodes.TryGetValue(node, out NodeHistory? history)
                ? (int)Math.Min(Samples.Count, Now - history.AnsweredAt + FreshSteps)
                : Samples.Count;
        }
    }

    /// <summary>When a node last answered, in seconds since 1970; null if it never did.</summary>
    public long? HeardAt(int node)
    {
        lock (_lock) return _nodes.TryGetValue(node, out NodeHistory? history) ? history.AnsweredAt * Step : null;
    }

    /// <summary>Adds a node's samples of itself.</summary>
    /// <param name="clock">The node's clock, in seconds since 1970.</param>
    public void Take(int node, long clock, SampleSeries samples)
    {
        lock (_lock)
        {
            long clockOffset = ClockOffset(node, clock);
            NodeHistory history = HistoryOf(node);
            history.AnsweredAt = Now;
            Take(history, samples, clockOffset);
        }
    }

    /// <summary>Adds the samples of all nodes that another node has collected.</summary>
    public void Take(int peer, IReadOnlyList<HeardNode> collected)
    {
        lock (_lock)
        {
            foreach (HeardNode one in collected)
            {
                long clockOffset = ClockOffset(peer, one.Samples.End);
                NodeHistory history = HistoryOf(one.Node);
                history.AnsweredAt = Math.Max(history.AnsweredAt, Math.Min(Now, (one.HeardAt / Step) + clockOffset));
                Take(history, one.Samples, clockOffset);
            }
        }
    }

    /// <summary>All samples, for another node.</summary>
    public IReadOnlyList<HeardNode> Tell()
    {
        lock (_lock)
        {
            long now = Now;
            return [.. _nodes.Select(one => new HeardNode(one.Key, one.Value.AnsweredAt * Step, SeriesOf(now, one.Value.At)))];
        }
    }

    /// <summary>The samples of the whole cluster: the sum of the nodes' rates, and the times of the slowest node.</summary>
    public SampleSeries Together()
    {
        lock (_lock)
        {
            // The newest moment for which all nodes that still answer have sent samples.
            long now = Now;
            long newest = _nodes.Values.Select(history => history.Newest).Where(slot => slot > now - FreshSteps).DefaultIfEmpty(now).Min();
            return SeriesOf(newest, slot =>
            {
                double?[]? sum = null;
                foreach (NodeHistory history in _nodes.Values)
                {
                    if (history.At(slot) is not { } values) continue;
                    sum ??= new double?[SampleSeries.Rings];
                    for (int ring = 0; ring < sum.Length; ring++)
                        if (values[ring] is { } value)
                            sum[ring] = ring < SampleSeries.FirstTime ? (sum[ring] ?? 0) + value : Math.Max(sum[ring] ?? 0, value);
                }

                return sum;
            });
        }
    }

    private static SampleSeries SeriesOf(long newest, Func<long, double?[]?> at)
    {
        double?[][] rings = new double?[SampleSeries.Rings][];
        for (int ring = 0; ring < rings.Length; ring++) rings[ring] = new double?[Samples.Count];
        for (int i = 0; i < Samples.Count; i++)
        {
            if (at(newest - Samples.Count + 1 + i) is not { } values) continue;
            for (int ring = 0; ring < rings.Length; ring++) rings[ring][i] = values[ring];
        }

        return SampleSeries.Of(newest * Step, Step, rings);
    }

    private static void Take(NodeHistory history, SampleSeries samples, long clockOffset)
    {
        if (samples.End == 0 || samples.Step != Step) return;
        double?[][] rings = samples.All;
        int count = samples.BytesIn.Length;
        if (rings.Any(ring => ring.Length != count)) return;
        for (int i = 0; i < count; i++)
            if (samples.BytesIn[i] is not null)
                history.Put((samples.End / Step) + clockOffset - (count - 1 - i), [.. rings.Select(ring => ring[i])]);
    }

    /// <summary>A node's clock may differ by one step from one answer to the next. A larger difference means that it was set.</summary>
    private long ClockOffset(int node, long clock)
    {
        long clockOffset = Now - (clock / Step);
        if (_clockOffsets.TryGetValue(node, out long known) && Math.Abs(known - clockOffset) <= 1) return known;
        _clockOffsets[node] = clockOffset;
        return clockOffset;
    }

    private NodeHistory HistoryOf(int node)
    {
        if (!_nodes.ContainsKey(node)) _nodes[node] = new NodeHistory();
        return _nodes[node];
    }

    private sealed class NodeHistory
    {
        private readonly (long Slot, double?[] Values)[] _ring = new (long, double?[])[Samples.Count];

        public long AnsweredAt { get; set; }

        public long Newest { get; private set; }

        /// <summary>True if the newest sample counts no request, no record and no election.</summary>
        public bool IsIdle => At(Newest) is { } values && Array.TrueForAll(values[..SampleSeries.FirstTime], value => value is not > 0);

        public double?[]? At(long slot)
        {
            (long storedSlot, double?[] values) = _ring[slot % _ring.Length];
            return storedSlot == slot ? values : null;
        }

        public void Put(long slot, double?[] values)
        {
            if (slot < 0 || slot <= Newest - _ring.Length) return;
            Newest = Math.Max(Newest, slot);
            _ring[slot % _ring.Length] = (slot, values);
        }
    }
}

/// <summary>A node's samples, as another node has collected them.</summary>
/// <param name="HeardAt">When the node last answered, in seconds since 1970.</param>
internal sealed record HeardNode(int Node, long HeardAt, SampleSeries Samples);
