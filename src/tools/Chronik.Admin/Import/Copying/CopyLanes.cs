using Chronik.Client;

namespace Chronik.Admin;

/// <summary>Spreads partitions over lanes, and runs those. Several lanes for each broker hide the delays of network and disks.</summary>
internal sealed class CopyLanes(ImportClusters clusters, CopyRate rate) : IAsyncDisposable
{
    private const int UsualLanes = 12;
    private const int BytesOfAllLanes = 32 << 20;
    private const int BytesOfOneLane = 4 << 20;

    private readonly CancellationTokenSource _end = CancellationTokenSource.CreateLinkedTokenSource(clusters.Stop);
    private readonly Dictionary<int, List<CopyLane>> _byBroker = [];
    private readonly List<Task> _running = [];

    public IEnumerable<PartitionCopy> Copies => Lanes.SelectMany(lane => lane.Copies);

    private IEnumerable<CopyLane> Lanes => _byBroker.Values.SelectMany(lanes => lanes);

    /// <summary>One of the failures since the last call; null if there was none.</summary>
    public string? TakeProblem() => Lanes.Select(lane => lane.TakeProblem()).ToList().Find(problem => problem is not null);

    /// <summary>A lane ends by itself only with an unexpected exception, which this throws.</summary>
    public Task ThrowIfFailedAsync() => _running.Find(lane => lane.IsFaulted) ?? Task.CompletedTask;

    /// <summary>
    /// A route that is unchanged stays in its lane. The former lane of a changed one may still append once, which is as safe as a second
    /// importer.
    /// </summary>
    public void Assign(IEnumerable<ImportRoute> routes)
    {
        HashSet<ImportRoute> unassigned = [.. routes];
        int brokers = unassigned.Select(route => route.Source.Broker).Distinct().Count();
        Dictionary<CopyLane, List<PartitionCopy>> assigned =
            Lanes.ToDictionary(lane => lane, lane => lane.Copies.Where(copy => unassigned.Remove(copy.Route)).ToList());
        foreach (ImportRoute route in unassigned)
        {
            _byBroker.TryAdd(route.Source.Broker, []);
            List<CopyLane> lanes = _byBroker[route.Source.Broker];
            CopyLane? emptiest = lanes.MinBy(lane => assigned[lane].Count);
            if (emptiest is null || (assigned[emptiest].Count > 0 && lanes.Count < UsualLanes / brokers))
            {
                emptiest = Start();
                lanes.Add(emptiest);
                assigned[emptiest] = [];
            }

            assigned[emptiest].Add(new PartitionCopy(route));
        }

        long bytes = Math.Min(BytesOfAllLanes, rate.Limit ?? long.MaxValue); // A burst is at most what one second allows.
        foreach ((CopyLane lane, List<PartitionCopy> copies) in assigned)
        {
            lane.FetchBytesMax = (int)Math.Clamp(bytes / assigned.Count, 1, BytesOfOneLane);
            lane.Copies = copies;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(_running).Quietly();
        _end.Dispose();
    }

    private CopyLane Start()
    {
        CopyLane lane = new(clusters, rate);
        _running.Add(Task.Run(() => lane.RunAsync(_end.Token)));
        return lane;
    }
}
