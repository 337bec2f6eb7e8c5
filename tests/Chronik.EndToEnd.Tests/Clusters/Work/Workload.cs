using System.Diagnostics;
using Chronik.EndToEnd.Tests.Clusters.Wire;

namespace Chronik.EndToEnd.Tests.Clusters.Work;

/// <summary>
/// The clients that run during a fault: idempotent producers of 12 partitions, a consumer group of two members that commits, requests for
/// the latest offsets, and the creation of topics. At the end, it checks all results.
/// </summary>
internal sealed class Workload
{
    public const string Topic = "numbers";
    public const string Group = "readers";
    public const string MadePrefix = "made";

    private readonly ClusterClient _client;
    private readonly Findings _findings = new();
    private readonly Ledger _ledger;
    private readonly List<Writer> _writers;
    private readonly List<GroupMember> _members;
    private readonly Prober _prober;
    private readonly TopicMaker _maker;
    private readonly List<Task> _running = [];
    private readonly short _replicas;
    private readonly int _partitions;

    public Workload(ClusterClient client, short replicas, int partitions = 12, int keptTopics = int.MaxValue, short madeReplicas = 3)
    {
        _partitions = partitions;
        _client = client;
        _replicas = replicas;
        _ledger = new Ledger(_findings);
        _writers = [.. Enumerable.Range(0, _partitions).Select(partition => new Writer(client, Topic, partition, _findings))];
        _members = [.. Enumerable.Range(0, 2).Select(_ => new GroupMember(client, Group, Topic, _ledger, NewReader, _findings))];
        _prober = new Prober(client, Topic, _partitions, AcknowledgedEnd, _findings);
        _maker = new TopicMaker(client, MadePrefix, keptTopics, madeReplicas);
    }

    public Findings Findings => _findings;

    /// <summary>Number of acknowledged records in all partitions.</summary>
    public long Acknowledged => _writers.Sum(writer => writer.AcknowledgedEnd);

    /// <summary>Creates the topic, starts all clients, and waits until each makes progress.</summary>
    public async Task StartAsync()
    {
        await _client.CreateTopicAsync(Topic, _partitions, _replicas);
        await _client.LeadersAsync(Topic);
        _running.AddRange(_writers.Select(writer => writer.RunAsync()));
        _running.AddRange(_members.Select(member => member.RunAsync()));
        _running.Add(_prober.RunAsync());
        _running.Add(_maker.RunAsync());
        await ProgressAsync();
    }

    /// <summary>
    /// Waits until every partition has 10 more acknowledged records, the group has committed all records acknowledged by now, and a new
    /// topic exists.
    /// </summary>
    public async Task ProgressAsync()
    {
        long[] ends = [.. _writers.Select(writer => writer.AcknowledgedEnd)];
        int made = _maker.Made.Count;
        await UntilAsync(() => _writers.All(writer => writer.AcknowledgedEnd >= ends[writer.Partition] + 10), "each partition is written");
        await UntilAsync(() => _writers.All(writer => _ledger.Committed(writer.Partition) > ends[writer.Partition]), "the group commits");
        await UntilAsync(() => _maker.Made.Count > made, "a topic is created");
    }

    /// <summary>The longest times without an acknowledgement since a moment, for some partitions.</summary>
    public Gap GapOf(IEnumerable<int> partitions, long since)
    {
        long now = Stopwatch.GetTimestamp();
        double[] gaps = [.. partitions.Select(partition => _writers[partition].LongestGap(since, now)).Order()];
        return gaps.Length == 0 ? new Gap(0, 0, 0) : new Gap(gaps.Length, gaps[gaps.Length / 2], gaps[^1]);
    }

    /// <summary>
    /// Stops all clients, and reads all records again. Every acknowledged number must exist once, in order and at its offset; the group's
    /// offsets must be the committed ones; every created topic must exist and have leaders.
    /// </summary>
    public async Task<string> CheckAsync()
    {
        Stop();
        await Task.WhenAll(_running).WaitAsync(Eventually.Timeout);
        _findings.AssertNone();

        Dictionary<int, long> positions = Enumerable.Range(0, _partitions).ToDictionary(partition => partition, _ => 0L);
        using (Reader reader = NewReader())
        {
            await Eventually.TrueAsync(async () =>
            {
                await reader.ReadAsync(positions, 0);
                return positions.All(one => one.Value >= AcknowledgedEnd(one.Key));
            }, "everything is read back");
        }

        foreach ((int partition, long end) in positions)
            if (end != AcknowledgedEnd(partition))
                _findings.Add($"{Topic}-{partition}: {AcknowledgedEnd(partition)} are acknowledged, {end} are there");
        foreach (string topic in _maker.Kept) await _client.LeadersAsync(topic);
        _findings.AssertNone();
        return $"{positions.Values.Sum()} records, {_members.Sum(member => member.Commits)} commits, {_prober.Answers} latest offsets, "
            + $"{_maker.Made.Count} topics";
    }

    /// <summary>Stops all clients in order.</summary>
    public void Stop()
    {
        _members.ForEach(member => member.Stop());
        _writers.ForEach(writer => writer.Stop());
        _prober.Stop();
        _maker.Stop();
    }

    /// <summary>Stops all clients at once, because the test has failed.</summary>
    public void Abandon()
    {
        Stop();
        _writers.ForEach(writer => writer.Abandon());
    }

    private Reader NewReader() => new(_client, Topic, AcknowledgedEnd, _findings);

    private long AcknowledgedEnd(int partition) => _writers[partition].AcknowledgedEnd;

    /// <summary>Waits for progress of the clients. A client that has failed ends the test at once.</summary>
    private async Task UntilAsync(Func<bool> condition, string what)
    {
        try
        {
            await Eventually.TrueAsync(() => condition() || _running.Exists(part => part.IsFaulted), what);
        }
        catch (TimeoutException e)
        {
            _findings.AssertNone();
            IEnumerable<string> state =
                _writers.Select(writer => $"partition {writer.Partition}: {writer.AcknowledgedEnd} acknowledged, {writer.Trouble}");
            throw new TimeoutException($"{e.Message}\n{string.Join('\n', state)}");
        }

        if (_running.Find(part => part.IsFaulted) is { } failed) await failed;
    }
}

/// <summary>Longest times without an acknowledgement for some partitions, in milliseconds.</summary>
/// <param name="Partitions">Number of partitions.</param>
/// <param name="Median">The median of their longest times.</param>
/// <param name="Longest">The longest time of all.</param>
internal readonly record struct Gap(int Partitions, double Median, double Longest)
{
    public override string ToString() => $"{Longest:0} ms (median {Median:0} ms, {Partitions} partitions)";
}
