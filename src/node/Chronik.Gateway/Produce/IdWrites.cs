using Chronik.Broker.Partitions;
using Chronik.Broker.Schedules;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Gateway.Produce;

/// <summary>Runs an <see cref="IdWrite"/> for each batch of a request that names ids which hold in all partitions.</summary>
/// <remarks>
/// A scheduled record replaces an older one with the same id, which may wait in another partition. So the other partitions are searched
/// before the append, and older records are cancelled after it. Only then does <c>client</c> get the append's result. A slot is the index
/// of a batch in the request, counted over all topics.
/// </remarks>
internal sealed class IdWrites(GatewayServices services, Request request, IAppendSink client) : IAppendSink
{
    private readonly Dictionary<int, IdWrite> _bySlot = [];
    private readonly List<Task> _searches = [];

    public Task Prepared => Task.WhenAll(_searches);

    public void Prepare(int firstSlot, TopicImage topic, List<ProduceRequest.PartitionProduceData> batches)
    {
        foreach ((int i, ProduceRequest.PartitionProduceData data) in batches.Index())
        {
            if (services.Node.Find(topic.Id, data.Index) is not { } partition) continue;
            if (IdWriteOf(topic, partition, request.SliceOf(data.Records).Span) is not { } write) continue;
            _bySlot[firstSlot + i] = write;
            if (partition.PublishedView.IsLeader) _searches.Add(write.PrepareAsync());
        }
    }

    /// <summary>Null for a batch without ids.</summary>
    public IdWrite? Find(int slot) => _bySlot.GetValueOrDefault(slot);

    public void Appended(int slot, in AppendResult result) => _ = FinishAsync(slot, result);

    // Null for a batch without ids, and for one that is too large or damaged: ProducedBatch refuses that batch later, with the cause.
    private IdWrite? IdWriteOf(TopicImage topic, Partition partition, ReadOnlySpan<byte> batch)
    {
        TopicConfig config = partition.PublishedView.Config;
        RecordBatchRules rules = new(config.MaxMessageBytes, AllowZstd: true, long.MinValue, long.MaxValue);
        if (RecordBatchValidator.Validate(batch, rules, out _, out _) != KafkaError.None) return null;
        return IdWrite.Of(services.Schedules!, topic, partition.Id.Partition, config, new RecordBatchView(batch));
    }

    private async Task FinishAsync(int slot, AppendResult appended)
    {
        AppendResult answer = appended with { Error = KafkaError.UnknownServerError };
        try
        {
            await Task.Yield(); // Leaves the replica's thread.
            answer = await _bySlot[slot].FinishAsync(appended).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Log.HandlerFailed(services.Log, e, ApiKey.Produce, request.Version);
        }

        client.Appended(slot, answer);
    }
}
