using Chronik.Broker.Schemas;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Schemas;
using Chronik.Security;

namespace Chronik.Gateway.Produce;

/// <summary>The result of checking one batch against its schemas. The default value accepts the batch.</summary>
/// <param name="Refusal">Why the batch is invalid.</param>
/// <param name="Delay">Why the batch could not be checked. The client then sends it again.</param>
internal readonly record struct SchemaVerdict(BatchRefusal? Refusal, string? Delay = null)
{
    public static SchemaVerdict Retry(string reason) => new(null, $"the schemas are not checked yet: {reason}");

    public static SchemaVerdict Unchecked(TopicConfig config) =>
        config.SchemaChecks == SchemaChecks.None ? default : Retry("the topic has just changed");
}

/// <summary>Checks the batches of one request for topics that demand schemas, before the request starts.</summary>
internal sealed class SchemaValidation(GatewayServices services, ProduceRequest body, Request request)
{
    private readonly Dictionary<int, Task<SchemaVerdict>> _verdicts = [];
    private readonly CancellationTokenSource _ended = new();

    public static bool IsNeeded(GatewayServices services, ProduceRequest body, Request request)
    {
        foreach (ProduceRequest.TopicProduceData topic in body.TopicData)
            if (FindValidated(services, topic, request) is not null) return true;
        return false;
    }

    public Task RunAsync(RequestAccess<ProduceResponse>? access)
    {
        int first = 0;
        foreach (ProduceRequest.TopicProduceData topic in body.TopicData)
        {
            if (access?.IsDenied(topic) != true && FindValidated(services, topic, request) is { } image)
            {
                foreach ((int i, ProduceRequest.PartitionProduceData data) in topic.PartitionData.Index())
                {
                    if (services.Node.Find(image.Id, data.Index) is not { } partition) continue;
                    BufferSlice batch = request.SliceOf(data.Records);
                    if (batch.Length > 0) _verdicts[first + i] = ValidateAsync(image, batch, partition.View.Config.MaxMessageBytes);
                }
            }

            first += topic.PartitionData.Count;
        }

        return Task.WhenAll(_verdicts.Values);
    }

    /// <summary>The request has ended. Its checks must not keep its memory, or delay those of other requests.</summary>
    public void Cancel() => _ended.Cancel();

    /// <summary>Null if the batch was not checked. Call it after <see cref="RunAsync"/> has completed.</summary>
    public SchemaVerdict? VerdictOf(int slot) => _verdicts.GetValueOrDefault(slot)?.GetAwaiter().GetResult();

    private static TopicImage? FindValidated(GatewayServices services, ProduceRequest.TopicProduceData topic, Request request)
    {
        TopicImage? image = topic.FindImage(services.Node, request.Version);
        return image is { Configs.IsEmpty: false } && SchemaConfigs.ChecksOf(image.Configs) != SchemaChecks.None ? image : null;
    }

    // ProducedBatch refuses a batch that is too large or damaged, and names the cause. Here it is enough not to accept it.
    private async Task<SchemaVerdict> ValidateAsync(TopicImage topic, BufferSlice batch, int maxBytes)
    {
        if (batch.Length > maxBytes) return SchemaVerdict.Retry("the batch is too large");
        batch.Retain(); // The request ends early if its client disconnects.
        try
        {
            NodeSchemas schemas = services.Schemas!.Value;
            RegistryImage recent = await schemas.RecentAsync(_ended.Token).ConfigureAwait(false);
            (SchemaVerdict verdict, bool lacksSchema) = await CheckAsync(recent, topic, batch).ConfigureAwait(false);
            if (!lacksSchema) return verdict;

            // The schema may be newer than this node's image of the registry.
            RegistryImage current = await schemas.ReadAsync(image => image, _ended.Token).ConfigureAwait(false);
            return current == recent ? verdict : (await CheckAsync(current, topic, batch).ConfigureAwait(false)).Verdict;
        }
        catch (Exception e) when (e is RegistryException or OperationCanceledException)
        {
            return SchemaVerdict.Retry(e.Message);
        }
        catch (SchemaException e)
        {
            return new SchemaVerdict(new(KafkaError.InvalidRecord, $"a record names a schema that is invalid: {e.Message}"));
        }
        catch (Exception e) when (e is ProtocolException or InvalidDataException)
        {
            return new SchemaVerdict(new(KafkaError.CorruptMessage, e.Message));
        }
        finally
        {
            batch.Release();
        }
    }

    private async ValueTask<(SchemaVerdict Verdict, bool LacksSchema)> CheckAsync(RegistryImage image, TopicImage topic, BufferSlice batch)
    {
        SchemaChecks checks = SchemaConfigs.ChecksOf(topic.Configs);
        SchemaCache? parser = checks.HasFlag(SchemaChecks.Payload) ? services.Schemas!.Value.Cache : null;
        List<SubjectCheck> parts = [];
        if (checks.HasFlag(SchemaChecks.Keys)) parts.Add(new SubjectCheck(image, parser, topic.Name, isKey: true));
        if (checks.HasFlag(SchemaChecks.Values)) parts.Add(new SubjectCheck(image, parser, topic.Name, isKey: false));
        if (parser is null) return Check(parts, batch);
        ConnectionQuota quota = request.Connection.Quota;
        Principal user = request.Connection.Principal;

        // Users take turns at the validation threads. If the user is not known, the topics take turns instead.
        string turns = user == Principal.Anonymous || quota.IsExempt(request) ? $"records for {topic.Name}" : $"records of {user}";
        return await services.Schemas!.Value.Work
            .RunAsync(turns, () => Check(parts, batch), time => quota.CountWork(request, time), _ended.Token).ConfigureAwait(false);
    }

    private static (SchemaVerdict Verdict, bool LacksSchema) Check(List<SubjectCheck> parts, BufferSlice batch)
    {
        int index = 0;
        foreach (RecordView record in new RecordBatchView(batch.Span).BoundedRecords())
        {
            Checkpoint.Pass();
            if (record.IsValueSkipped) return (Invalid(record.WhySkipped), false);
            foreach (SubjectCheck part in parts)
                if (part.Refusal(record) is { } refusal) return (Invalid(refusal), part.LacksSchema);
            index++;
        }

        return default;

        SchemaVerdict Invalid(string reason) => new(BatchRefusal.Of(index, reason));
    }
}
