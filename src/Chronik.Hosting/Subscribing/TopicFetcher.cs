using Chronik.Clients;
using Chronik.Protocol.Messages;

namespace Chronik.Hosting;

/// <summary>The answer of one leader. Its records are valid until the next fetch.</summary>
/// <param name="Problem">Why the leader has not answered; null if it has.</param>
internal sealed record LeaderAnswer(FetchResponse.PartitionData[] Partitions, string? Problem = null);

/// <summary>
/// Fetches from the leaders of a topic. Each leader has its own pending request, so an idle or lost one does not delay the others. Handles
/// one call at a time.
/// </summary>
internal sealed class TopicFetcher : IDisposable
{
    private const short Version = 12;
    private const int AnswerBytes = 1 << 20;
    private const int ForwardingBroker = int.MinValue;

    private static readonly TimeSpan Backoff = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly List<(int Leader, int[] Partitions, Task<LeaderAnswer> Answer)> _pending = [];
    private readonly IActorCluster _cluster;
    private readonly KafkaCluster _connections;
    private readonly string _name;
    private TopicInfo? _topic; // Null after an error, because the leaders may have changed.

    public TopicFetcher(IActorCluster cluster, string topic)
    {
        _cluster = cluster;
        _name = topic;
        _connections = new KafkaCluster(cluster.Dialer, IActorCluster.AnswerTimeout, _stop.Token);
    }

    /// <summary>Returns the next answer of any leader.</summary>
    /// <param name="positions">The next offset to read, by partition. This method changes the dictionary.</param>
    public async Task<LeaderAnswer> FetchAsync(Dictionary<int, long> positions)
    {
        _topic ??= await _cluster.FindTopicAsync(_connections, _name).ConfigureAwait(false)
            ?? throw new ClientException($"there is no topic {_name}");
        foreach (int asked in _pending.SelectMany(fetch => fetch.Partitions)) positions.Remove(asked);
        foreach (IGrouping<int, KeyValuePair<int, long>> led in positions.GroupBy(position => LeaderOf(position.Key)))
        {
            if (_pending.Any(fetch => fetch.Leader == led.Key)) continue;
            FetchRequest request = CommittedFetch.From(_name, led, AnswerBytes, AnswerBytes);
            _pending.Add((led.Key, [.. led.Select(position => position.Key)], AskAsync(led.Key, request)));
        }

        Task<LeaderAnswer> first = await Task.WhenAny(_pending.Select(fetch => fetch.Answer)).ConfigureAwait(false);
        _pending.RemoveAll(fetch => fetch.Answer == first);
        LeaderAnswer answer = await first.ConfigureAwait(false);
        if (answer.Problem is not null || answer.Partitions.Any(partition => partition.ErrorCode != 0)) _topic = null;
        return answer;
    }

    public void Dispose()
    {
        _stop.Cancel();
        _connections.Dispose();
        _stop.Dispose();
    }

    private int LeaderOf(int partition) => _topic!.Leaders?.GetValueOrDefault(partition, -1) ?? ForwardingBroker;

    private async Task<LeaderAnswer> AskAsync(int leader, FetchRequest request)
    {
        try
        {
            Task<ClientConnection> opening = leader == ForwardingBroker ? _connections.AnyAsync() : _connections.BrokerAsync(leader);
            FetchResponse response = await (await opening.ConfigureAwait(false)).AskAsync(request, Version).ConfigureAwait(false);
            return new LeaderAnswer([.. response.Responses.SelectMany(topic => topic.Partitions)]);
        }
        catch (ConnectionLostException lost)
        {
            _connections.Forget(lost);
            await Task.Delay(Backoff, _connections.Stop).ConfigureAwait(false);
            return new LeaderAnswer([], leader == -1 ? "a partition has no leader" : lost.Message);
        }
    }
}
