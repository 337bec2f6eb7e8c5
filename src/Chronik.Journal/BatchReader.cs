using System.Diagnostics;
using System.Threading.Channels;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Journal;

/// <summary>A question to the broker's indexes.</summary>
/// <param name="fromOffset">Negative for only the last record.</param>
internal sealed class PendingRead(KeyQueryKind kind, byte[] key, long fromOffset, long fromVersion)
    : TaskCompletionSource<KeyPage>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public ReadKeysRequest.Question Question { get; } =
        new() { Kind = (sbyte)kind, Key = key, FromOffset = fromOffset, FromVersion = fromVersion };

    public long ArrivedAt { get; } = Stopwatch.GetTimestamp();
}

/// <summary>Puts the reads of many actors into one request.</summary>
internal sealed class BatchReader(TopicClient client, string topic, TimeSpan timeout, ChannelReader<PendingRead> queue)
{
    private const int ReadsMax = 256;
    private const short ReadKeysVersion = 0;

    private readonly List<PendingRead> _taken = []; // Oldest first. The broker may answer only the first ones.

    public async Task RunAsync()
    {
        while (true)
        {
            if (_taken.Count == 0) _taken.Add(await queue.ReadAsync(client.Cluster.Stop));
            while (_taken.Count < ReadsMax && queue.TryRead(out PendingRead? next)) _taken.Add(next);
            try
            {
                KeyPage[] pages = await client.RetryAsync(AskAllAsync, _taken[0].ArrivedAt);
                for (int i = 0; i < pages.Length; i++) _taken[i].SetResult(pages[i]);
            }
            catch (Exception e)
            {
                // The failure may be about the first read alone, so the others get another try while they have time.
                foreach (PendingRead read in _taken.Where((read, i) => i == 0 || Stopwatch.GetElapsedTime(read.ArrivedAt) > timeout))
                    read.TrySetException(e);
            }

            _taken.RemoveAll(read => read.Task.IsCompleted);
        }
    }

    private static KeyPage PageOf(ReadKeysResponse.Answer answer)
    {
        long? next = answer.NextOffset < 0 ? null : answer.NextOffset;
        return new(TopicClient.Partition, answer.KeyVersion, answer.EndOffset, next, answer.Batches.ToArray())
        {
            DeletedTo = answer.DeletedTo,
        };
    }

    private async Task<KeyPage[]> AskAllAsync()
    {
        ReadKeysRequest request = new()
        {
            Topic = topic,
            Header = JournalHeaders.Tag,
            Questions = [.. _taken.Select(read => read.Question)],
        };
        ClientConnection leader = await client.Cluster.BrokerAsync((await client.LocateAsync()).Leader);
        ReadKeysResponse response = await leader.AskAsync(request, ReadKeysVersion);
        KafkaError error = Refusal.OfLeader(response.ErrorCode);
        return error == KafkaError.None ? [.. response.Answers.Select(PageOf)] : throw Refusal.Of(topic, error, response.ErrorMessage);
    }
}
