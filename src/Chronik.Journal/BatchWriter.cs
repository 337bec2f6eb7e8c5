using System.Diagnostics;
using System.Threading.Channels;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Journal;

/// <summary>Records of one actor that stay in one batch.</summary>
internal sealed class PendingWrite(string persistenceId, NewRecord[] records)
    : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public string PersistenceId => persistenceId;

    public NewRecord[] Records => records;

    public long ArrivedAt { get; } = Stopwatch.GetTimestamp();
}

/// <summary>Puts the writes of many actors into one batch. If the broker refuses one of them, sends the others again.</summary>
internal sealed class BatchWriter(
    TopicClient client, TopicInfo topic, TimeSpan timeout, ChannelReader<PendingWrite> queue, ClientHealth health)
{
    public const int BatchBytes = 16 << 10;

    private const string MemoryLimitKey = "chronik.limits.key-index-memory";

    private readonly List<PendingWrite> _taken = []; // Oldest first. The last one may not have fitted into the batch.
    private IdempotentProducer? _producer;

    /// <summary>Describes the topic, or throws if it lacks a setting that the journal needs.</summary>
    public required Func<KafkaCluster, Task<TopicInfo>> CheckTopic { get; init; }

    public async Task RunAsync()
    {
        while (true)
        {
            if (_taken.Count == 0) _taken.Add(await queue.ReadAsync(client.Cluster.Stop));
            _producer ??= NewProducer();
            List<PendingWrite> batch = [_taken[0]];
            try
            {
                if (Stopwatch.GetElapsedTime(_taken[0].ArrivedAt) > timeout) throw client.TimeoutError("earlier writes took all the time.");
                batch = FillBatch(_producer);
                CompleteWrites(batch, await SendAsync(_producer, batch[^1].ArrivedAt));
            }
            catch (Exception e)
            {
                _producer.AbandonAll();
                health.OnWriteFailed(topic.Name, TopicClient.Partition, e.Message);
                foreach (PendingWrite write in batch) write.TrySetException(e);
            }

            _taken.RemoveAll(write => write.Task.IsCompleted);
        }
    }

    private IdempotentProducer NewProducer() => new(client.Cluster, topic, new ProducerOptions
    {
        RequestTimeoutMs = client.Cluster.TimeoutMs / 2, // Leaves time for the broker's answer before the connection times out.
        RequestBytes = BatchBytes,
        Backoff = TimeSpan.Zero, // TopicClient.RetryAsync pauses between attempts, and decides when to give up.
        DeliveryTimeout = TimeSpan.MaxValue,
    });

    /// <summary>Adds the taken writes, and then more from the queue, to the producer's batch. Returns the writes that fit.</summary>
    private List<PendingWrite> FillBatch(IdempotentProducer producer)
    {
        int count = 0;
        while (count < _taken.Count && producer.TryAddTogether(TopicClient.Partition, _taken[count].Records))
        {
            count++;
            if (count == _taken.Count && queue.TryRead(out PendingWrite? next)) _taken.Add(next);
        }

        return _taken[..count];
    }

    private Task<BatchResult> SendAsync(IdempotentProducer producer, long arrivedAt) =>
        client.RetryAsync(async () =>
        {
            (int leader, TopicId id) = await client.LocateAsync();
            TopicInfo current = id == producer.Topic.Id ? producer.Topic : await CheckTopic(client.Cluster); // It was created again.
            producer.Update(current with { Leaders = new Dictionary<int, int> { [TopicClient.Partition] = leader } });
            BatchResult result = (await producer.SendAsync())[0];
            if (result.Outcome != BatchOutcome.Retrying) return result;
            throw new ClientException(result.IsConnectionLost ? result.Message! : ReasonOf(result)) { IsTemporary = true };
        }, arrivedAt);

    private void CompleteWrites(List<PendingWrite> batch, BatchResult result)
    {
        if (result.Outcome == BatchOutcome.Written)
        {
            health.OnWritten(topic.Name, TopicClient.Partition);
            batch.ForEach(write => write.SetResult());
            return;
        }

        if (!result.IsAboutRecords) health.OnWriteFailed(topic.Name, TopicClient.Partition, ReasonOf(result));
        // If the broker names a record, only its write fails. The others stay in _taken, and go into the next batch.
        if (OwnerOf(result.BadRecord, batch) is { } bad) Fail(bad, result);
        else batch.ForEach(write => Fail(write, result));
    }

    /// <summary>The write that has the record at this index of the batch; null if the broker names no record.</summary>
    private static PendingWrite? OwnerOf(int? record, List<PendingWrite> batch) => record is { } index
        ? batch.SelectMany(write => Enumerable.Repeat(write, write.Records.Length)).ElementAtOrDefault(index)
        : null;

    private void Fail(PendingWrite write, BatchResult result)
    {
        // The broker has one error code for a conflict of key versions and for a full key index.
        bool isFull = result.Message?.Contains(MemoryLimitKey, StringComparison.Ordinal) == true;
        bool isConflict = !isFull && result is { Error: KafkaError.PolicyViolation, BadRecord: not null };
        string problem = isConflict
            ? $"Another incarnation of {write.PersistenceId} has written first."
            : $"A write of {write.PersistenceId} was refused.";
        write.SetException(new ChronikJournalException($"{problem} {ReasonOf(result)}") { IsConflict = isConflict });
    }

    private string ReasonOf(BatchResult result) => Refusal.Of(topic.Name, result.Error, result.Message).Message;
}
