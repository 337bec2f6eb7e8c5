using System.Collections.Concurrent;
using System.Text;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Soak;
using Chronik.Protocol.Messages;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>The records and offsets that the cluster has acknowledged, to compare another cluster with. Thread-safe.</summary>
internal sealed class Promises
{
    private readonly ConcurrentQueue<Entry> _entries = new();
    private readonly ConcurrentDictionary<string, (long Offset, DateTimeOffset Time)> _offsets = new();

    /// <summary>Add the records of a transaction only when it is committed.</summary>
    public void Add(IEnumerable<Entry> acknowledged)
    {
        foreach (Entry entry in acknowledged) _entries.Enqueue(entry);
    }

    /// <summary>The group has committed this offset in all partitions of <see cref="Shop.Events"/>.</summary>
    public void AddOffset(string group, long offset, DateTimeOffset time) => _offsets[group] = (offset, time);

    /// <summary>Requires that a topic has only acknowledged records, and all since a time. Returns their number.</summary>
    public async Task<int> CompareAsync(TestCluster cluster, string topic, int partitions, DateTimeOffset since)
    {
        List<Entry> stored = await ReadAsync(cluster, topic, partitions);
        Assert.Empty(_entries.Where(entry => entry.Topic == topic && entry.Time >= since).Select(Timeless).Except(stored));
        return stored.Count;
    }

    /// <summary>The same for a compacted topic, which must have the last record of each key.</summary>
    public async Task<int> CompareKeysAsync(TestCluster cluster, string topic)
    {
        List<Entry> stored = await ReadAsync(cluster, topic, partitions: 1);
        IEnumerable<Entry> last = _entries.Where(entry => entry.Topic == topic).GroupBy(entry => entry.Key).Select(all => all.Last());
        Assert.Empty(last.Select(Timeless).Except(stored));
        return stored.Count;
    }

    /// <summary>Requires the offsets that were committed since a time. Returns the number of their groups.</summary>
    public async Task<int> CompareOffsetsAsync(TestCluster cluster, DateTimeOffset since)
    {
        using Caller caller = new(cluster.Client);
        List<string> groups = [.. _offsets.Where(commit => commit.Value.Time >= since).Select(commit => commit.Key)];
        Assert.NotEmpty(groups);
        foreach (string group in groups)
        {
            OffsetFetchRequest request = new() { GroupId = group, Topics = null };
            OffsetFetchResponse answer = await caller.AskGroupAsync(group, request, 7, one => one.ErrorCode);
            Assert.Equal(
                Enumerable.Repeat(_offsets[group].Offset, Shop.Partitions),
                answer.Topics.SelectMany(topic => topic.Partitions).Select(partition => partition.CommittedOffset));
        }

        return groups.Count;
    }

    private static Entry Timeless(Entry entry) => entry with { Time = default };

    private async Task<List<Entry>> ReadAsync(TestCluster cluster, string topic, int partitions)
    {
        List<ConsumeResult<string, byte[]>> records = await TopicTail.ReadAllAsync(cluster.Brokers, topic, partitions, Offset.Beginning);
        List<Entry> stored = records.ConvertAll(
            one => new Entry(topic, one.Partition, one.Offset, one.Message.Key, Encoding.UTF8.GetString(one.Message.Value), default));
        Assert.NotEmpty(stored);
        Assert.Empty(stored.Except(_entries.Select(Timeless)));
        return stored;
    }
}

/// <summary>A record that the cluster has acknowledged.</summary>
internal sealed record Entry(string Topic, int Partition, long Offset, string Key, string Value, DateTimeOffset Time);
