using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Chronik.Load;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>
/// A process is killed with SIGKILL while two producers write. Afterwards, every acknowledged record must exist once and in order. One
/// producer is idempotent, and repeats open batches unchanged. The other one never repeats a batch. Every second process writes all
/// batches directly, and the others none.
/// </summary>
[Trait("Tier", "2")]
[Trait("Tier", "3")]
public sealed class KillTests
{
    private const int Partitions = 3;
    private const int AcknowledgedBetweenKills = 300;

    [Fact]
    public async Task Acknowledged_values_survive_repeated_kills()
    {
        int kills = int.Parse(Environment.GetEnvironmentVariable("CHRONIK_KILLS") ?? "5", CultureInfo.InvariantCulture);
        int seed = Environment.TickCount;
        Random random = new(seed);
        await using BrokerProcess broker = new();
        await broker.StartAsync();
        using (Connection admin = new("127.0.0.1", broker.KafkaPort))
        {
            admin.CreateTopics(["idempotent", "plain"], Partitions, []);
            admin.AwaitLeaders("idempotent");
            admin.AwaitLeaders("plain");
        }

        using ManualResetEventSlim up = new(true);
        List<Writer> writers = Enumerable.Range(0, Partitions).SelectMany(p => new[]
        {
            new Writer(broker.KafkaPort, up, "idempotent", p, idempotent: true),
            new Writer(broker.KafkaPort, up, "plain", p, idempotent: false),
        }).ToList();
        List<Task> running = writers.Select(w => Task.Factory.StartNew(w.Run, TaskCreationOptions.LongRunning)).ToList();
        try
        {
            for (int kill = 0; kill < kills; kill++)
            {
                // The kill depends only on the writers' progress, so it may happen anywhere in a write or a sync.
                int more = AcknowledgedBetweenKills + random.Next(AcknowledgedBetweenKills);
                await Task.WhenAll(writers.Select(w => w.AcknowledgedAsync(more)));
                Assert.Equal(broker.Arguments.Count > 0, await HasWrittenDirectlyAsync(broker));
                up.Reset();
                broker.Kill();
                if (broker.Arguments.Count > 0) broker.Arguments.Clear();
                else broker.Arguments.AddRange("--set", "chronik.storage.direct-bytes=1", "--set", "chronik.storage.direct-queue-bytes=0");
                await broker.StartAsync();
                up.Set();
            }

            await Task.WhenAll(writers.Select(w => w.AcknowledgedAsync(AcknowledgedBetweenKills)));
        }
        finally
        {
            writers.ForEach(w => w.Stop());
            up.Set();
            await Task.WhenAll(running);
        }

        foreach (Writer writer in writers)
        {
            List<long> found = ReadBack(broker.KafkaPort, writer.Topic, writer.Partition);
            string name = $"{writer.Topic}-{writer.Partition} (seed {seed})";
            Assert.True(found.SequenceEqual(found.Distinct().Order()), $"{name}: a value is there twice or out of order");
            List<long> lost = writer.Acknowledged.Except(found).ToList();
            Assert.True(lost.Count == 0, $"{name}: {lost.Count} acknowledged values are lost, the first is {lost.FirstOrDefault()}");
            if (writer.Idempotent)
            {
                Assert.Equal(Enumerable.Range(0, found.Count).Select(i => (long)i), found);
            }
        }
    }

    private static async Task<bool> HasWrittenDirectlyAsync(BrokerProcess broker)
    {
        using HttpClient http = new();
        string metrics = await Eventually.SucceedsAsync(async () =>
        {
            // A node builds its metrics a moment after it is ready.
            using HttpResponseMessage answer = await http.GetAsync($"http://127.0.0.1:{broker.HttpPort}/metrics");
            if (!answer.IsSuccessStatusCode) throw new RetryException($"/metrics answers {answer.StatusCode}");
            return await answer.Content.ReadAsStringAsync();
        });
        return Regex.IsMatch(metrics, @"^chronik_wal_referenced_bytes_total\S* [1-9]", RegexOptions.Multiline);
    }

    /// <summary>The number in each value of a partition, by offset.</summary>
    private static List<long> ReadBack(int port, string topic, int partition)
    {
        List<long> values = new();
        using Connection connection = new("127.0.0.1", port);
        long end = connection.ListOffsets(topic, Partitions, -1)[partition];
        for (long at = 0; at < end;)
        {
            FetchMode.Read(connection.Ask(FetchMode.Request(topic, [(partition, at)], 500, 1 << 20, 1 << 20)), (_, records) =>
            {
                byte[] batch = Writer.Batch(out int valueAt);
                for (at = RecordBatches.Walk(records, at, out int whole); whole > 0; whole -= batch.Length)
                {
                    values.Add(BinaryPrimitives.ReadInt64BigEndian(records[valueAt..]));
                    records = records[batch.Length..];
                }
            });
        }

        return values;
    }

    /// <summary>
    /// Writes numbered values to one partition, one in a batch, with a few in flight, and survives restarts of the broker.
    /// </summary>
    private sealed class Writer(int port, ManualResetEventSlim up, string topic, int partition, bool idempotent)
    {
        private const int InFlight = 5;
        private const short DuplicateSequence = 46;
        private readonly ConcurrentQueue<long> _acknowledged = new();
        private readonly SemaphoreSlim _progress = new(0);
        private volatile bool _stopped;

        public string Topic => topic;

        public int Partition => partition;

        public bool Idempotent => idempotent;

        public IReadOnlyCollection<long> Acknowledged => _acknowledged;

        public static byte[] Batch(out int valueAt) => RecordBatches.Build(1, sizeof(long), -1, -1, out valueAt);

        public void Stop() => _stopped = true;

        public async Task AcknowledgedAsync(int more)
        {
            for (; more > 0; more--)
            {
                bool acknowledged = await _progress.WaitAsync(TimeSpan.FromSeconds(60));
                Assert.True(acknowledged, $"{topic}-{partition}: nothing was acknowledged for a minute");
            }
        }

        public void Run()
        {
            (long Id, short Epoch)? producer = idempotent ? null : (-1, -1);
            Queue<long> unacknowledged = new();
            for (long next = 0; !_stopped;)
            {
                try
                {
                    using Connection connection = new("127.0.0.1", port);
                    producer ??= connection.InitProducerId();
                    if (idempotent)
                    {
                        // Repeats the open records of the last connection with the same sequence numbers.
                        foreach (long value in unacknowledged)
                        {
                            Send(connection, producer.Value, value);
                        }
                    }
                    else
                    {
                        unacknowledged.Clear();
                    }

                    while (!_stopped || unacknowledged.Count > 0)
                    {
                        while (!_stopped && unacknowledged.Count < InFlight)
                        {
                            unacknowledged.Enqueue(next);
                            Send(connection, producer.Value, next++);
                        }

                        Settle(connection.Receive(), unacknowledged);
                    }
                }
                catch (Exception e) when (e is SocketException or IOException or LoadException)
                {
                    // The broker is down, or still starting.
                    up.Wait();
                }
            }
        }

        private void Send(Connection connection, (long Id, short Epoch) producer, long value)
        {
            byte[] batch = RecordBatches.Build(1, sizeof(long), producer.Id, producer.Epoch, out int valueAt);
            BinaryPrimitives.WriteInt64BigEndian(batch.AsSpan(valueAt), value);
            RecordBatches.StampSequence(batch, idempotent ? (int)value : -1);
            RequestWriter request = new RequestWriter(Api.Produce, 8).String(null).Int16(-1).Int32(30_000).Int32(1).String(topic);
            connection.Send(request.Int32(1).Int32(partition).Bytes(batch).Frame());
        }

        private void Settle(ReadOnlySpan<byte> body, Queue<long> unacknowledged)
        {
            ResponseReader response = new(body);
            response.Int32();
            response.String();
            response.Int32();
            response.Int32();
            short error = response.Int16();
            if (error is not 0 && !(error == DuplicateSequence && idempotent))
            {
                throw new LoadException($"{topic}-{partition}: error {error}");
            }

            _acknowledged.Enqueue(unacknowledged.Dequeue());
            _progress.Release();
        }
    }
}
