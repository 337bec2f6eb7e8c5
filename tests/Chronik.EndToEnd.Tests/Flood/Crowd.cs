using System.Collections.Concurrent;
using System.Diagnostics;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.EndToEnd.Tests.Soak;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.EndToEnd.Tests.Flood;

/// <summary>Clients that all write jobs, fetch them, work them off or ask at the same time, beside one steady client.</summary>
internal sealed class Crowd : IDisposable
{
    private const string Jobs = "jobs";
    private const string Steady = "steady";
    private const string Group = "workers";
    private const int OtherTopics = 100;
    private const int SmallBytes = 200;

    private readonly List<LeaderConnection> _connections = [];
    private readonly ConcurrentDictionary<long, int> _written = []; // The size of each acknowledged batch, by its offset.
    private readonly ConcurrentDictionary<long, bool> _workedOff = [];
    private readonly byte[] _small = Batch(SmallBytes);
    private readonly byte[] _large;
    private readonly int _writersForLarge;
    private readonly ClusterClient _client;
    private readonly Guid _topicId;
    private readonly LeaderConnection _steady;
    private volatile bool _isAllWritten;

    private Crowd(int largeBytes, int writersForLarge, Guid topicId, ClusterClient client, Connection steady)
    {
        _large = Batch(largeBytes);
        _writersForLarge = writersForLarge;
        _topicId = topicId;
        _client = client;
        _steady = new LeaderConnection(client, Steady, steady);
    }

    /// <summary>The errors and closed connections after which a client has had to connect again.</summary>
    public IEnumerable<string> Failures => _connections.Append(_steady).SelectMany(connection => connection.Failures);

    private bool IsAllWorkedOff => _isAllWritten && _workedOff.Count >= _written.Count && _written.Keys.All(_workedOff.ContainsKey);

    /// <param name="writersForLarge">Of so many writers, one has a large record.</param>
    public static async Task<Crowd> PrepareAsync(TestCluster cluster, int largeBytes, int writersForLarge)
    {
        ClusterClient client = cluster.Client;
        short replicas = (short)cluster.Nodes.Count;
        await client.CreateTopicAsync(Jobs, 1, replicas, ("max.message.bytes", $"{2 * largeBytes}"));
        await client.CreateTopicAsync(Steady, 1, replicas);
        for (int i = 0; i < OtherTopics; i++) await client.CreateTopicAsync($"other-{i}", 1, replicas);
        await cluster.ChangeAsync("group", "config", Group, "share.auto.offset.reset=earliest");
        await Eventually.TrueAsync(() => HasBegunAsync(client));
        Connection steady = await LeaderConnection.OpenAsync((await client.LeaderAsync(Steady, 0)).Address);
        Guid topicId = (await client.MetadataAsync(Jobs)).Topics[0].TopicId;
        return new Crowd(largeBytes, writersForLarge, topicId, client, steady);
    }

    /// <summary>Stops early at the first connection that the node refuses.</summary>
    public async Task ConnectAsync(int count)
    {
        Address leader = (await _client.LeaderAsync(Jobs, 0)).Address;
        try
        {
            while (_connections.Count < count) _connections.Add(new(_client, Jobs, await LeaderConnection.OpenAsync(leader)));
        }
        catch (RetryException) when (_connections.Count > 0)
        {
            // The node is at its limit.
        }
    }

    /// <returns>What the run has done, for people.</returns>
    public async Task<string> RunAsync()
    {
        Stopwatch watch = Stopwatch.StartNew();
        Task flood = Task.WhenAll(
            WriteAllAsync(), RunQuarterAsync(1, FetchAsync), RunQuarterAsync(2, WorkAsync), RunQuarterAsync(3, AskAsync));
        TimeSpan longest = TimeSpan.Zero;
        int writes = 0;
        for (; !flood.IsCompleted; writes++)
        {
            TimeSpan began = watch.Elapsed;
            await _steady.RunAsync(connection => ProduceAsync(connection, Steady, _small));
            longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, (watch.Elapsed - began).Ticks));
            Assert.True(watch.Elapsed < 2 * Eventually.Timeout, $"{_workedOff.Count} of {_written.Count} jobs are worked off");
        }

        await flood;
        Assert.Empty(_written.Keys.Except(_workedOff.Keys));
        await _connections[0].RunAsync(CompareLogAsync);
        long megabytes = _written.Values.Sum(bytes => (long)bytes) / 1_000_000;
        return $"{_connections.Count} connections passed {_written.Count} jobs with {megabytes} MB in {watch.Elapsed.TotalSeconds:F0} s, "
            + $"and connected again {Failures.Count()} times. The longest of {writes} steady writes took {longest.TotalSeconds:F2} s."
            + string.Concat(Failures.CountBy(cause => cause).Select(cause => $"\n{cause.Value} times: {cause.Key}"));
    }

    public void Dispose()
    {
        _steady.Dispose();
        foreach (LeaderConnection connection in _connections) connection.Dispose();
    }

    private static byte[] Batch(int valueBytes)
    {
        RecordBatchBuilder builder = new();
        builder.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, new byte[valueBytes]);
        return builder.Build();
    }

    private static async Task<bool> HasBegunAsync(ClusterClient client)
    {
        try
        {
            using ShareSession session = await ShareSession.OpenAsync(client, Group, Jobs);
            await session.FetchAsync();
            return true;
        }
        catch (RetryException)
        {
            return false;
        }
    }

    private static Exception Failure(short error) =>
        Errors.IsRetriable((KafkaError)error) ? new RetryException($"{(KafkaError)error}") : new IOException($"{(KafkaError)error}");

    // A full queue of the disk asks producers to retry, and has then appended nothing.
    private static async Task<long> ProduceAsync(Connection connection, string topic, byte[] batch)
    {
        while (true)
        {
            ProduceRequest request = new() { Acks = -1, TimeoutMs = (int)connection.Timeout.TotalMilliseconds };
            request.TopicData.Add(new() { Name = topic, PartitionData = [new() { Records = new MemoryRecords(batch) }] });
            ProduceResponse.PartitionProduceResponse answer = (await connection.CallAsync(request, 9)).Responses[0].PartitionResponses[0];
            if (answer.ErrorCode == 0) return answer.BaseOffset;
            if (answer.ErrorCode != (short)KafkaError.NotEnoughReplicas) throw Failure(answer.ErrorCode);
            await Task.Delay(LeaderConnection.RetryPause);
        }
    }

    private static async Task<ReadOnlyMemory<byte>> ReadAsync(Connection connection, long offset)
    {
        FetchRequest request = new() { MaxWaitMs = 500, MinBytes = 1 };
        request.Topics.Add(new() { Topic = Jobs, Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = 1 << 20 }] });
        FetchResponse.PartitionData data = (await connection.CallAsync(request, 12)).Responses[0].Partitions[0];
        return data.ErrorCode == 0 ? ((MemoryRecords)data.Records!).Memory : throw Failure(data.ErrorCode);
    }

    private static async Task AskAsync(Connection connection)
    {
        MetadataResponse metadata = await connection.CallAsync(new MetadataRequest { Topics = null }, 12);
        DescribeConfigsRequest describe = new() { IncludeSynonyms = true };
        describe.Resources.AddRange(metadata.Topics.Select(topic => new DescribeConfigsRequest.DescribeConfigsResource
        {
            ResourceType = 2,
            ResourceName = topic.Name!,
        }));
        DescribeConfigsResponse described = await connection.CallAsync(describe, 4);
        Assert.InRange(described.Results.Count(result => result.Configs.Count > 0), OtherTopics, int.MaxValue);
        await connection.CallAsync(new ListGroupsRequest(), 4);
    }

    private IEnumerable<LeaderConnection> Quarter(int which) => _connections.Where((_, i) => i % 4 == which);

    private Task RunQuarterAsync(int which, Func<Connection, Task> work) => Task.WhenAll(Quarter(which).Select(one => one.RunAsync(work)));

    private async Task WriteAllAsync()
    {
        try
        {
            await Task.WhenAll(Quarter(0).Select((connection, i) => WriteAsync(connection, hasLarge: i % _writersForLarge == 0)));
        }
        finally
        {
            _isAllWritten = true;
        }
    }

    private async Task WriteAsync(LeaderConnection writer, bool hasLarge)
    {
        foreach (byte[] batch in (byte[][])[hasLarge ? _large : _small, _small])
            await writer.RunAsync(async link => Assert.True(_written.TryAdd(await ProduceAsync(link, Jobs, batch), batch.Length)));
    }

    private async Task FetchAsync(Connection connection)
    {
        long offset = 0;
        for (int answers = 0; answers < 2;)
        {
            ReadOnlyMemory<byte> batches = await ReadAsync(connection, offset);
            if (batches.IsEmpty) continue;
            offset = new RecordBatchView(batches.Span).NextOffset.Value;
            answers++;
        }
    }

    private async Task WorkAsync(Connection connection)
    {
        ShareSession session = new(connection, Group, _topicId);
        while (!IsAllWorkedOff)
        {
            if (await session.FetchAsync() is not [_, ..] offsets) continue;
            foreach (long offset in offsets) _workedOff[offset] = true;
            await session.AcknowledgeAsync(offsets, rejects: _ => false);
        }
    }

    // After a change of the leader, the log may also have batches that were never acknowledged.
    private async Task CompareLogAsync(Connection connection)
    {
        for (long offset = 0, last = _written.Keys.Max(); offset <= last;)
        {
            for (ReadOnlyMemory<byte> batches = await ReadAsync(connection, offset); !batches.IsEmpty; offset++)
            {
                RecordBatchView batch = new(batches.Span);
                int size = (int)batch.Size;
                Assert.Equal((offset, _written.GetValueOrDefault(offset, size), true), (batch.BaseOffset.Value, size, batch.IsIntact));
                batches = batches[size..];
            }
        }
    }
}
