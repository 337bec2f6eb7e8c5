using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.WebConsole;

/// <summary>What the replicas of a topic on this node have received and sent since the node started.</summary>
/// <param name="Peak">The bytes of the topic's busiest recent step. It fades slowly, so that a ranking by it is steady.</param>
/// <param name="SizeBytes">Of the partitions that this node leads.</param>
internal readonly record struct TopicTotal(string Name, TrafficCounts Counts, double Peak, long SizeBytes);

/// <summary>Follows the counters of this node's replicas, for the rates of partitions and the totals of topics. Thread-safe.</summary>
/// <param name="replicas">The replicas that this node has now.</param>
/// <param name="exists">False for a topic that is deleted.</param>
internal sealed class NodeTraffic(Func<IEnumerable<Partition>> replicas, Func<TopicId, bool> exists, TimeProvider time)
{
    /// <summary>The share of a topic's peak that is left after a step.</summary>
    private const double Fading = 0.98;

    private const int RowBytes = 130; // The estimated size of a partition's rates in JSON.

    private readonly Lock _lock = new();
    private readonly Dictionary<Partition, Tally> _partitions = []; // Only those that have had traffic.
    private readonly Dictionary<TopicId, Tally> _topics = []; // Keeps the counts of replicas that have left, so that no total falls.
    private long _olderStepAt = time.GetTimestamp();
    private long _newerStepAt = time.GetTimestamp();

    /// <summary>The divisor of a rate. Right after the start, a shorter time would make one request look like a flood.</summary>
    public static double SecondsOf(TimeSpan recent) => Math.Max(1, recent.TotalSeconds);

    /// <summary>Call every few seconds. Rates cover the last one to two steps.</summary>
    public void Step()
    {
        lock (_lock)
        {
            Collect();
            foreach ((Partition partition, Tally tally) in _partitions)
            {
                tally.Step();
                if (partition.HasStopped && tally.Recent == default) _partitions.Remove(partition);
            }

            foreach ((TopicId topic, Tally tally) in _topics)
            {
                tally.Step();
                if (!exists(topic)) _topics.Remove(topic);
            }

            (_olderStepAt, _newerStepAt) = (_newerStepAt, time.GetTimestamp());
        }
    }

    /// <summary>The partitions with recent traffic: the busiest ones that fit into one answer.</summary>
    public RateList Rates()
    {
        const int Most = NodeAnswer.BytesMax / RowBytes;
        lock (_lock)
        {
            Collect();
            double seconds = SecondsOf(time.GetElapsedTime(_olderStepAt));
            KeyValuePair<Partition, Tally>[] busy = [.. _partitions.Where(entry => entry.Value.Recent != default)];
            IEnumerable<PartitionRates> rates = busy.OrderByDescending(entry => entry.Value.Recent.Bytes).Take(Most).Select(entry =>
                new PartitionRates(entry.Key.Id.Topic.Value, entry.Key.Id.Partition, TrafficRates.Of(entry.Value.Recent, seconds)));
            return new RateList([.. rates], IsCut: busy.Length > Most);
        }
    }

    /// <summary>The topics that have a replica on this node.</summary>
    public List<TopicTotal> Totals()
    {
        (TopicId Id, string Name, long Size)[] topics =
        [
            .. replicas().Where(replica => exists(replica.Id.Topic)).GroupBy(replica => replica.Id.Topic)
                .Select(ofTopic => (ofTopic.Key, ofTopic.First().Name.Topic, ofTopic.Sum(LedBytesOf))),
        ];
        lock (_lock)
        {
            Collect();
            return
            [
                .. from topic in topics
                   let tally = _topics.GetValueOrDefault(topic.Id)
                   select new TopicTotal(topic.Name, tally?.Total ?? default, tally?.Peak ?? 0, topic.Size),
            ];
        }

        static long LedBytesOf(Partition replica) => replica.View is { IsLeader: true } view ? view.Log.SizeBytes : 0;
    }

    private void Collect()
    {
        foreach (Partition replica in replicas())
        {
            bool isNew = replica.Traffic.Counts != default && !_partitions.ContainsKey(replica);
            if (isNew && !replica.HasStopped && exists(replica.Id.Topic)) _partitions.Add(replica, new Tally());
        }

        foreach ((Partition partition, Tally tally) in _partitions)
        {
            TrafficCounts added = partition.Traffic.Counts - tally.Total;
            if (added == default) continue;
            tally.Total += added;
            if (!_topics.TryGetValue(partition.Id.Topic, out Tally? topic)) _topics.Add(partition.Id.Topic, topic = new Tally());
            topic.Total += added;
        }
    }

    private sealed class Tally
    {
        private TrafficCounts _atOlderStep;
        private TrafficCounts _atNewerStep;
        private double _fadedPeak;

        public TrafficCounts Total { get; set; }

        public TrafficCounts Recent => Total - _atOlderStep;

        public double Peak => Math.Max(_fadedPeak, (Total - _atNewerStep).Bytes);

        public void Step()
        {
            _fadedPeak = Peak * Fading;
            (_atOlderStep, _atNewerStep) = (_atNewerStep, Total);
        }
    }
}
