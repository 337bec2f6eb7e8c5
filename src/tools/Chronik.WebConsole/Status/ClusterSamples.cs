namespace Chronik.WebConsole;

/// <summary>The samples of all nodes from the last 15 minutes. Keeps those of nodes that were lost or restarted. Thread-safe.</summary>
/// <remarks>
/// A step is the 5 s between two samples. Times are the numbers of steps since 1970 by this node's clock; the times of other nodes are
/// converted, because clocks may differ. A sample has one value for each metric. The metrics before <see cref="SampleSeries.FirstTime"/>
/// are rates and counts, and the others are durations.
/// </remarks>
internal sealed class ClusterSamples(TimeProvider time)
{
    private const int StepSeconds = Samples.StepSeconds;
    private const int FreshSteps = 3; // How far a live node's samples may trail: sampling and asking each happen once per step.
    private const int IdleAtOnce = 2;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, NodeHistory> _nodes = [];
    private readonly Dictionary<int, long> _clockOffsets = []; // How many steps each node's clock is behind.
    private int _lastIdleIndex;

    private long CurrentStep => time.GetUtcNow().ToUnixTimeSeconds() / StepSeconds;

    /// <summary>
    /// Chooses the other nodes to ask in this step: all that were busy when last heard, and two idle ones in turn. So an idle node asks
    /// no more often in a large cluster than in a small one.
    /// </summary>
    public List<int> ChoosePeersToAsk(IEnumerable<int> peers)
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
                _lastIdleIndex = (_lastIdleIndex + 1) % idle.Count;
                due.Add(idle[_lastIdleIndex]);
            }
        }

        return due;
    }

    /// <summary>How many of its newest samples to ask a node for.</summary>
    public int MissingSampleCount(int node)
    {
        lock (_lock)
        {
            return _nodes.TryGetValue(node, out NodeHistory? history)
                ? (int)Math.Min(Samples.Count, CurrentStep - history.AnsweredAt + FreshSteps)
                : Samples.Count;
        }
    }

    /// <summary>When a node last answered, in seconds since 1970; null if it never did.</summary>
    public long? HeardAt(int node)
    {
        lock (_lock) return _nodes.TryGetValue(node, out NodeHistory? history) ? history.AnsweredAt * StepSeconds : null;
    }

    /// <summary>True if a node has answered a Produce request in one of its last samples.</summary>
    public bool HasWrites(int node)
    {
        lock (_lock)
        {
            return _nodes.TryGetValue(node, out NodeHistory? history) && history.Newest > CurrentStep - Samples.Count
                && Enumerable.Range(0, FreshSteps).Any(age => history.At(history.Newest - age)?[SampleSeries.ProduceTime] is not null);
        }
    }

    /// <summary>Adds a node's samples of itself.</summary>
    /// <param name="clock">The node's clock, in seconds since 1970.</param>
    public void AddSamples(int node, long clock, SampleSeries samples)
    {
        lock (_lock)
        {
            long clockOffset = ClockOffset(node, clock);
            NodeHistory history = HistoryOf(node);
            history.AnsweredAt = CurrentStep;
            AddSamples(history, samples, clockOffset);
        }
    }

    /// <summary>Adds the samples of all nodes that another node has collected.</summary>
    public void AddSamples(int peer, IReadOnlyList<HeardNode> collected)
    {
        lock (_lock)
        {
            foreach (HeardNode one in collected)
            {
                long clockOffset = ClockOffset(peer, one.Samples.End);
                NodeHistory history = HistoryOf(one.Node);
                history.AnsweredAt = Math.Max(history.AnsweredAt, Math.Min(CurrentStep, (one.HeardAt / StepSeconds) + clockOffset));
                AddSamples(history, one.Samples, clockOffset);
            }
        }
    }

    /// <summary>All samples, for another node.</summary>
    public IReadOnlyList<HeardNode> ExportSamples()
    {
        lock (_lock)
        {
            long now = CurrentStep;
            return [.. _nodes.Select(one => new HeardNode(one.Key, one.Value.AnsweredAt * StepSeconds, SeriesOf(now, one.Value.At)))];
        }
    }

    /// <summary>The samples of the whole cluster: the sum of the nodes' rates, and the times of the slowest node.</summary>
    public SampleSeries CombinedSeries()
    {
        lock (_lock)
        {
            // The newest moment for which all nodes that still answer have sent samples.
            long now = CurrentStep;
            long newest = _nodes.Values.Select(history => history.Newest).Where(step => step > now - FreshSteps).DefaultIfEmpty(now).Min();
            return SeriesOf(newest, step =>
            {
                double?[]? sum = null;
                foreach (NodeHistory history in _nodes.Values)
                {
                    if (history.At(step) is not { } values) continue;
                    sum ??= new double?[SampleSeries.Rings];
                    for (int metric = 0; metric < sum.Length; metric++)
                        if (values[metric] is { } value)
                            sum[metric] = metric < SampleSeries.FirstTime ? (sum[metric] ?? 0) + value : Math.Max(sum[metric] ?? 0, value);
                }

                return sum;
            });
        }
    }

    private static SampleSeries SeriesOf(long newest, Func<long, double?[]?> at)
    {
        double?[][] metrics = new double?[SampleSeries.Rings][];
        for (int metric = 0; metric < metrics.Length; metric++) metrics[metric] = new double?[Samples.Count];
        for (int i = 0; i < Samples.Count; i++)
        {
            if (at(newest - Samples.Count + 1 + i) is not { } values) continue;
            for (int metric = 0; metric < metrics.Length; metric++) metrics[metric][i] = values[metric];
        }

        return SampleSeries.Of(newest * StepSeconds, StepSeconds, metrics);
    }

    private static void AddSamples(NodeHistory history, SampleSeries samples, long clockOffset)
    {
        // Ignore a series that is empty or has another interval.
        if (samples.End == 0 || samples.Step != StepSeconds) return;
        double?[][] metrics = samples.All;
        int count = samples.BytesIn.Length;
        if (metrics.Any(metric => metric.Length != count)) return;

        // The last sample belongs to End, and each sample before it is one step older. BytesIn is null where a sample is missing.
        for (int i = 0; i < count; i++)
            if (samples.BytesIn[i] is not null)
                history.Put((samples.End / StepSeconds) + clockOffset - (count - 1 - i), [.. metrics.Select(metric => metric[i])]);
    }

    /// <summary>
    /// Returns and remembers how many steps a node's clock is behind. A change by one step comes from rounding and is ignored. A larger
    /// change means that a clock was set.
    /// </summary>
    private long ClockOffset(int node, long clock)
    {
        long clockOffset = CurrentStep - (clock / StepSeconds);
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
        private readonly (long Step, double?[] Values)[] _ring = new (long, double?[])[Samples.Count];

        public long AnsweredAt { get; set; }

        public long Newest { get; private set; }

        /// <summary>True if the newest sample counts no request, no record and no election.</summary>
        public bool IsIdle => At(Newest) is { } values && Array.TrueForAll(values[..SampleSeries.FirstTime], value => value is not > 0);

        public double?[]? At(long step)
        {
            (long storedStep, double?[] values) = _ring[step % _ring.Length];
            return storedStep == step ? values : null;
        }

        public void Put(long step, double?[] values)
        {
            if (step < 0 || step <= Newest - _ring.Length) return;
            Newest = Math.Max(Newest, step);
            _ring[step % _ring.Length] = (step, values);
        }
    }
}

/// <summary>A node's samples, as another node has collected them.</summary>
/// <param name="HeardAt">When the node last answered, in seconds since 1970.</param>
internal sealed record HeardNode(int Node, long HeardAt, SampleSeries Samples);
