using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using Chronik.Clients;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Hosting;

/// <summary>A record that is locked for this member until its answer.</summary>
internal sealed record AcquiredRecord(ReadRecord Record, ChannelWriter<ShareAnswer> Answers)
    : IDeadLetterSuppression, INoSerializationVerificationNeeded
{
    public void Answer(AcknowledgeType type) => Answers.TryWrite(new ShareAnswer(Record.Partition, Record.Offset, (sbyte)type));
}

/// <summary>Acquires records from one leader, and sends their answers. Never reads ahead, because locks run out.</summary>
internal sealed class ShareLeaderReader(ShareContext context)
{
    private readonly Channel<ShareAnswer> _answers = Channel.CreateUnbounded<ShareAnswer>();
    private readonly HashSet<(int Partition, long Offset)> _unanswered = [];

    public required int[] Partitions { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Completes when the session fails, no partition is left, or the subscription stops.</summary>
    public async Task RunAsync(string address, Guid topicId, CancellationToken abort)
    {
        try
        {
            using ClientConnection leader = await context.Cluster.Dialer.OpenAsync(address, IActorCluster.AnswerTimeout, abort);
            ShareFetcher fetcher = new(leader, context.Member, topicId);
            while (!context.Stop.IsCancellationRequested && Partitions is { Length: > 0 } partitions) await ReadAsync(fetcher, partitions);
        }
        catch (Exception e)
        {
            context.Warn(e);
        }

        // The next reader of this leader must not add to the records that the application still has.
        while (_unanswered.Count > 0) await NextAnswersAsync(Timeout.InfiniteTimeSpan);
    }

    private async Task ReadAsync(ShareFetcher fetcher, int[] partitions)
    {
        ShareFetchResponse response = await fetcher.FetchAsync(partitions, context.MaxRecords);
        if (context.Stop.IsCancellationRequested) return; // The end of the session frees these records.
        ShareFetchResponse.PartitionData[] all = [.. response.Responses.SelectMany(topic => topic.Partitions)];
        foreach (ShareFetchResponse.PartitionData partition in all) Deliver(partition);
        if (_unanswered.Count == 0 && all.FirstOrDefault(one => one.ErrorCode != 0) is { } failed)
            throw Refusal.Of($"partition {failed.PartitionIndex}", Refusal.OfLeader(failed.ErrorCode), failed.ErrorMessage);
        while (_unanswered.Count > 0)
        {
            List<ShareAnswer> answers = await NextAnswersAsync(TimeSpan.FromMilliseconds(response.AcquisitionLockTimeoutMs));
            foreach ((int partition, KafkaError error) in await fetcher.AcknowledgeAsync(answers))
                context.Log.Warning("{0}-{1} has refused answers ({2}), so their records may come again", context.Topic, partition, error);
        }
    }

    private void Deliver(ShareFetchResponse.PartitionData partition)
    {
        if (partition.AcquiredRecords.Count == 0) return;
        int number = partition.PartitionIndex;
        Queue<ReadRecord> read = new();
        FetchResponse.PartitionData batches = new() { PartitionIndex = number, Records = partition.Records };
        RecordReader.Read(batches, partition.AcquiredRecords[0].FirstOffset, read, partition.AcquiredRecords[^1].LastOffset);
        Dictionary<long, ReadRecord> records = read.ToDictionary(record => record.Offset);
        foreach (ShareFetchResponse.AcquiredRecords range in partition.AcquiredRecords)
        {
            int count = range.DeliveryCount;
            for (long offset = range.FirstOffset; offset <= range.LastOffset; offset++)
            {
                _unanswered.Add((number, offset));
                if (records.TryGetValue(offset, out ReadRecord? record))
                    context.Actor.Tell(new AcquiredRecord(record with { DeliveryCount = count }, _answers.Writer), ActorRefs.NoSender);
                else _answers.Writer.TryWrite(new ShareAnswer(number, offset, (sbyte)AcknowledgeType.Gap));
            }
        }
    }

    // When the subscription stops, all records without an answer are released.
    private async Task<List<ShareAnswer>> NextAnswersAsync(TimeSpan lockTime)
    {
        Task answered = _answers.Reader.WaitToReadAsync(context.Stop).AsTask();
        await answered.WaitAsync(lockTime).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!answered.IsCompleted)
        {
            context.Log.Warning(
                "{0}: {1} has not answered within {2} ms (share.record.lock.duration.ms). More records come after its Ack, Retry or Reject",
                context.Topic, context.Actor.Path.Parent, lockTime.TotalMilliseconds);
            await answered.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        bool hasStopped = context.Stop.IsCancellationRequested; // Read first, so that the last answers are not missed.
        List<ShareAnswer> answers = [];
        while (_answers.Reader.TryRead(out ShareAnswer answer)) answers.Add(answer);
        _unanswered.ExceptWith(answers.Select(one => (one.Partition, one.Offset)));
        if (!hasStopped) return answers;
        answers.AddRange(_unanswered.Select(one => new ShareAnswer(one.Partition, one.Offset, (sbyte)AcknowledgeType.Release)));
        _unanswered.Clear();
        return answers;
    }
}
