using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>
/// Sends each request to the broker that serves it, and repeats it until it succeeds. It keeps its connections, so that it can stand for
/// many short-lived clients, one after the other. Not thread-safe.
/// </summary>
internal sealed class Caller(ClusterClient client) : IDisposable
{
    private const sbyte GroupKey = 0;
    private const sbyte TransactionKey = 1;

    private readonly Dictionary<Address, Connection> _connections = [];
    private readonly Dictionary<(string Topic, int Partition), Address> _leaders = [];

    public Task<T> AskGroupAsync<T>(string group, IRequestMessage<T> request, short version, Func<T, short> error)
        where T : IResponseMessage => AskAsync(() => CoordinatorAsync(group, GroupKey), request, version, error);

    public Task<T> AskTransactionAsync<T>(string id, IRequestMessage<T> request, short version, Func<T, short> error)
        where T : IResponseMessage => AskAsync(() => CoordinatorAsync(id, TransactionKey), request, version, error);

    /// <summary>Registers a producer, which is only idempotent if it has no transactional id.</summary>
    public async Task<Producer> NewProducerAsync(string? transactionalId = null)
    {
        InitProducerIdRequest request = new() { TransactionalId = transactionalId, TransactionTimeoutMs = 15 * 60_000 };
        InitProducerIdResponse answer = transactionalId is null
            ? await Eventually.GetAsync(() => client.AskAnyAsync(request, 4), one => one.ErrorCode == 0)
            : await AskTransactionAsync(transactionalId, request, 4, one => one.ErrorCode);
        return new Producer(answer.ProducerId, answer.ProducerEpoch, transactionalId);
    }

    /// <summary>Writes the producer's first batch in a partition, and returns its records as they were acknowledged.</summary>
    public async Task<List<Entry>> WriteAsync(Producer producer, string topic, int partition, IEnumerable<string> keys, DateTimeOffset time)
    {
        List<Entry> entries = [.. keys.Select(key => new Entry(topic, partition, Offset: 0, key, $"{Guid.NewGuid()}", time))];
        RecordBatchBuilder batch = new()
        {
            ProducerId = producer.Id,
            ProducerEpoch = producer.Epoch,
            BaseSequence = 0,
            IsTransactional = producer.TransactionalId is not null,
        };
        foreach (Entry entry in entries) batch.Add(time.ToUnixTimeMilliseconds(), Bytes(entry.Key), Bytes(entry.Value));
        ProduceRequest request = new() { Acks = -1, TimeoutMs = 30_000, TransactionalId = producer.TransactionalId };
        request.TopicData.Add(
            new() { Name = topic, PartitionData = [new() { Index = partition, Records = new MemoryRecords(batch.Build()) }] });
        ProduceResponse answer =
            await AskAsync(() => LeaderAsync(topic, partition), request, 11, one => one.Responses[0].PartitionResponses[0].ErrorCode);
        long first = answer.Responses[0].PartitionResponses[0].BaseOffset;
        return [.. entries.Select((entry, index) => entry with { Offset = first + index })];

        static byte[] Bytes(string text) => System.Text.Encoding.UTF8.GetBytes(text);
    }

    public void Dispose()
    {
        foreach (Connection connection in _connections.Values) connection.Dispose();
        _connections.Clear();
        _leaders.Clear();
    }

    private Task<T> AskAsync<T>(Func<Task<Address>> find, IRequestMessage<T> request, short version, Func<T, short> errorOf)
        where T : IResponseMessage => Eventually.SucceedsAsync(async () =>
    {
        try
        {
            T answer = await CallAsync(await find(), request, version);
            KafkaError error = (KafkaError)errorOf(answer);
            if (Errors.IsRetriable(error) || error == KafkaError.ConcurrentTransactions) throw new RetryException($"{error}");
            Assert.True(error == KafkaError.None, $"{request.ApiKey} is refused with {error}");
            return answer;
        }
        catch (RetryException)
        {
            Dispose(); // The connections and leaders may be out of date.
            throw;
        }
    }, $"{request.ApiKey}");

    private async Task<T> CallAsync<T>(Address broker, IRequestMessage<T> request, short version)
        where T : IResponseMessage
    {
        if (!_connections.TryGetValue(broker, out Connection? connection))
            _connections[broker] = connection = await Connection.OpenAsync(broker);

        // A request that was given up could still be carried out after its repetition, and fence the producer.
        return await connection.CallAsync(request, version, Eventually.Timeout);
    }

    private async Task<Address> LeaderAsync(string topic, int partition) => _leaders.TryGetValue((topic, partition), out Address known)
        ? known
        : _leaders[(topic, partition)] = (await client.LeaderAsync(topic, partition)).Address;

    private async Task<Address> CoordinatorAsync(string key, sbyte type)
    {
        FindCoordinatorRequest request = new() { Key = key, KeyType = type };
        FindCoordinatorResponse answer =
            _connections.Count > 0 ? await CallAsync(_connections.Keys.First(), request, 3) : await client.AskAnyAsync(request, 3);
        return answer.ErrorCode == 0 ? new Address(answer.Host, answer.Port) : throw new RetryException($"{key} has no coordinator");
    }
}

internal readonly record struct Producer(long Id, short Epoch, string? TransactionalId);
