using System.Diagnostics;
using Chronik.Clients;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Cli;

/// <summary>Reads partitions of a topic from all their leaders at the same time, and prints committed records.</summary>
internal sealed class Consumer(KafkaCluster cluster, string topic, RecordOutput output)
{
    private const short Version = 11;
    private const int PartitionBytes = 1 << 20;
    private const int AnswerBytes = 16 << 20;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<int, RetryTimeout> _retries = []; // For partitions that cannot be read at the moment.
    private Dictionary<int, long> _next = [];
    private IReadOnlyDictionary<int, long>? _ends;

    /// <summary>True once the wanted number of records was printed.</summary>
    public bool HasEnough => output.HasEnough;

    /// <summary>The offset after the last record that was printed or did not match, by partition.</summary>
    public IReadOnlyDictionary<int, long> Next => _next;

    /// <param name="from">The first offset to read, by partition.</param>
    /// <param name="ends">The offset to stop at, by partition; null to read without end.</param>
    /// <param name="tick">Called every second. Returns false to stop reading.</param>
    /// <exception cref="ClientException">A partition could not be read for as long as --timeout.</exception>
    public async Task ReadAsync(
        IReadOnlyDictionary<int, long> from, IReadOnlyDictionary<int, long>? ends, Func<Task<bool>>? tick = null)
    {
        _next = new(from);
        _ends = ends;
        _retries.Clear();
        Dictionary<int, Task<Fetched>> fetches = []; // By broker.
        try
        {
            await ReadAsync(fetches, tick);
        }
        finally
        {
            // A connection handles one request at a time, so the caller may use it only after the last fetch has ended.
            await ((Task)Task.WhenAll(fetches.Values)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ReadAsync(Dictionary<int, Task<Fetched>> fetches, Func<Task<bool>>? tick)
    {
        ILookup<int, int>? leaders = null; // Partitions by leader; null: must be read again.
        long ticked = Stopwatch.GetTimestamp();
        while (!HasEnough && _next.Keys.Any(IsOpen))
        {
            leaders ??= (await cluster.TopicAsync(topic, [.. _next.Keys.Where(IsOpen)])).ByLeader(_next.Keys);
            foreach (IGrouping<int, int> led in leaders.Where(led => !fetches.ContainsKey(led.Key) && led.Any(IsOpen)))
                fetches[led.Key] = FetchAsync(led.Key, [.. led.Where(IsOpen)]);
            Fetched fetched = await await Task.WhenAny(fetches.Values);
            fetches.Remove(fetched.Broker);
            List<int> gone = []; // Partitions whose next records were deleted by retention.
            bool isWhole = TakeAndFlush(fetched, gone);
            foreach ((int partition, long start) in await PartitionOffsets.ListAsync(cluster, topic, gone, PartitionOffsets.Start))
                _next[partition] = start;
            if (!isWhole)
            {
                await Task.Delay(Pause, cluster.Stop);
                leaders = null;
            }

            if (tick is null || Stopwatch.GetElapsedTime(ticked) < TickInterval) continue;
            ticked = Stopwatch.GetTimestamp();
            if (!await tick()) break;
        }
    }

    private bool IsOpen(int partition) => _ends is null || _next[partition] < _ends[partition];

    private async Task<Fetched> FetchAsync(int broker, IReadOnlyList<int> partitions)
    {
        FetchRequest request = CommittedFetch.From(
            topic, partitions.Select(partition => KeyValuePair.Create(partition, _next[partition])), PartitionBytes, AnswerBytes);
        try
        {
            ClientConnection leader = await cluster.BrokerAsync(broker, isForFetches: true);
            return new Fetched(broker, partitions, await leader.AskAsync(request, Version), null);
        }
        catch (ConnectionLostException lost)
        {
            cluster.Forget(lost);
            return new Fetched(broker, partitions, null, lost.Message);
        }
    }

    private bool TakeAndFlush(Fetched fetched, List<int> gone)
    {
        lock (output.Turn)
        {
            bool isWhole = Take(fetched, gone);
            output.Flush(); // Ctrl-C may end any of the next steps. Records that count as read must be printed by then.

            // Without an end, a wrong filter would look like a quiet topic.
            if (_ends is null && IsCaughtUp(fetched)) output.Explain(hasReadAll: false);
            return isWhole;
        }
    }

    private bool IsCaughtUp(Fetched fetched) => fetched.Answer is { } answer
        && answer.Responses.SelectMany(one => one.Partitions).All(one => _next[one.PartitionIndex] >= one.LastStableOffset);

    // Returns false if a partition could not be read.
    private bool Take(Fetched fetched, List<int> gone)
    {
        if (fetched.Answer is not { } answer)
        {
            foreach (int partition in fetched.Partitions) Fail(partition, fetched.Problem!);
            return false;
        }

        bool isWhole = true;
        foreach (FetchResponse.PartitionData partition in answer.Responses.SelectMany(one => one.Partitions))
        {
            int number = partition.PartitionIndex;
            KafkaError error = Refusal.OfLeader(partition.ErrorCode);
            if (error == KafkaError.None)
            {
                _retries.Remove(number);
                Print(partition);
                continue;
            }

            ClientException refusal = Refusal.Of($"{topic}-{number}", error);
            if (error == KafkaError.OffsetOutOfRange) gone.Add(number);
            else if (!error.IsRetriable()) throw refusal;
            Fail(number, refusal.Message);
            isWhole = false;
        }

        return isWhole;
    }

    private void Fail(int partition, string problem)
    {
        if (!_retries.TryGetValue(partition, out RetryTimeout? retries)) _retries[partition] = retries = cluster.NewRetryTimeout();
        retries.Fail(problem);
    }

    private void Print(FetchResponse.PartitionData partition)
    {
        int number = partition.PartitionIndex;
        BatchEnumerator batches = new(partition);
        while (batches.MoveNext())
        {
            if (!batches.IsHidden && !Print(number, batches.Batch)) return;
            _next[number] = Math.Max(_next[number], batches.Batch.NextOffset.Value);
        }
    }

    // Returns false if no more records are wanted.
    private bool Print(int partition, in RecordBatchView batch)
    {
        foreach (RecordView record in batch.Records())
        {
            if (record.Offset.Value < _next[partition]) continue;
            if (HasEnough) return false;
            output.Take(topic, partition, record);
            _next[partition] = record.Offset.Value + 1;
        }

        return true;
    }

    /// <param name="Answer">Null if the broker did not answer.</param>
    /// <param name="Problem">Why the broker did not answer.</param>
    private sealed record Fetched(int Broker, IReadOnlyList<int> Partitions, FetchResponse? Answer, string? Problem);
}
