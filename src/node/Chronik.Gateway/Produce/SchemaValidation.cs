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
/// <param name="RetryReason">Why the batch could not be checked. The client then sends it again.</param>
internal readonly record struct SchemaVerdict(BatchRefusal? Refusal, string? RetryReason = null)
{
    public static SchemaVerdict Retry(string reason) => new(null, $"the schemas are not checked yet: {reason}");

    /// <summary>
    /// The verdict for a batch that was not checked. If its topic demands schemas by now, the client must send the batch again.
    /// </summary>
    public static SchemaVerdict Unchecked(TopicConfig config) =>
        config.SchemaChecks == SchemaChecks.None ? default : Retry("the topic has just changed");
}

/// <summary>Checks the batches of one request for topics that demand schemas, and for _schemas, before any batch is appended.</summary>
/// <remarks>A slot is the index of a batch in the request, counted over all topics.</remarks>
internal sealed class SchemaValidation(GatewayServices services, ProduceRequest body, Request request)
{
    private readonly Dictionary<int, Task<SchemaVerdict>> _verdictsBySlot = [];
    private readonly CancellationTokenSource _requestEnded = new();
    private List<(int Slot, DirectWrite Write)>? _directWrites;

    public static bool IsNeeded(GatewayServices services, ProduceRequest body, Request request)
    {
        foreach (ProduceRequest.TopicProduceData topic in body.TopicData)
            if (FindTopicWithChecks(services, topic, request) is not null) return true;
        return false;
    }

    public Task RunAsync(RequestAccess<ProduceResponse>? access)
    {
        int firstSlot = 0;
        foreach (ProduceRequest.TopicProduceData topic in body.TopicData)
        {
            if (access?.IsDenied(topic) != true && FindTopicWithChecks(services, topic, request) is { } image)
            {
                foreach ((int i, ProduceRequest.PartitionProduceData data) in topic.PartitionData.Index())
                {
                    if (services.Node.Find(image.Id, data.Index) is not { } partition) continue;
                    BufferSlice batch = request.SliceOf(data.Records);
                    if (batch.Length > 0) _verdictsBySlot[firstSlot + i] = ValidateAsync(firstSlot + i, image, batch, partition.View);
                }
            }

            firstSlot += topic.PartitionData.Count;
        }

        return Task.WhenAll(_verdictsBySlot.Values);
    }

    /// <summary>The request has ended. Its checks must not keep its memory, or delay those of other requests.</summary>
    public void Cancel() => _requestEnded.Cancel();

    /// <summary>Null if the batch was not checked. Call it after <see cref="RunAsync"/> has completed.</summary>
    public SchemaVerdict? VerdictOf(int slot) => _verdictsBySlot.GetValueOrDefault(slot)?.GetAwaiter().GetResult();

    /// <summary>Tells the registry the offsets of its batches. Call it from any thread, once no batch awaits its result.</summary>
    public void Finish(List<ProduceSlot> slots)
    {
        if (_directWrites is null) return;
        foreach ((int slot, DirectWrite write) in _directWrites) write.Offset = slots[slot].Result.BaseOffset.Value;
    }

    private static bool IsOfRegistry(GatewayServices services, TopicImage topic) =>
        SchemasTopic.IsOfRegistry(topic.Name, services.Node.Settings) && topic.Partitions.Length == 1;

    private static TopicImage? FindTopicWithChecks(GatewayServices services, ProduceRequest.TopicProduceData topic, Request request)
    {
        TopicImage? image = topic.FindImage(services.Node, request.Version);
        if (image is not null && IsOfRegistry(services, image)) return image;
        return image is { Configs.IsEmpty: false } && SchemaConfigs.ChecksOf(image.Configs) != SchemaChecks.None ? image : null;
    }

    // The verdict on a batch that is too large or damaged only has to prevent the append. The client gets the exact cause from
    // ProducedBatch.Validate, which runs before the verdict is used.
    private async Task<SchemaVerdict> ValidateAsync(int slot, TopicImage topic, BufferSlice batch, PartitionView view)
    {
        if (batch.Length > view.Config.MaxMessageBytes) return SchemaVerdict.Retry("the batch is too large");
        batch.Retain(); // Keeps the bytes valid if the client disconnects and the request releases its frame.
        try
        {
            if (IsOfRegistry(services, topic))
            {
                if (!view.IsLeader) return SchemaVerdict.Retry("this node has just become the leader");
                if (await AdmitAsync(slot, topic, batch).ConfigureAwait(false) is { } refusal) return new SchemaVerdict(refusal);
            }

            NodeSchemas schemas = services.Schemas!.Value;
            RegistryImage recent = await schemas.RecentAsync(_requestEnded.Token).ConfigureAwait(false);
            (SchemaVerdict verdict, bool lacksSchema) = await CheckAsync(recent, topic, batch).ConfigureAwait(false);
            if (!lacksSchema) return verdict;

            // The recent image of the registry may lack a schema that was just registered. Check again if the current image differs.
            RegistryImage current = await schemas.ReadAsync(image => image, _requestEnded.Token).ConfigureAwait(false);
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

    private async Task<BatchRefusal?> AdmitAsync(int slot, TopicImage topic, BufferSlice batch)
    {
        DirectWrite write = new(topic.Id);
        (_directWrites ??= []).Add((slot, write)); // Before the first wait, so that Finish finds it even if the request ends early.
        NodeSchemas schemas = services.Schemas!.Value;
        RegistryImage current = await schemas.ReadAsync(image => image, _requestEnded.Token).ConfigureAwait(false);
        return await WorkAsync(topic, () => schemas.DirectWrites.Admit(write, current, new(batch.Span))).ConfigureAwait(false);
    }

    private async ValueTask<(SchemaVerdict Verdict, bool LacksSchema)> CheckAsync(RegistryImage image, TopicImage topic, BufferSlice batch)
    {
        SchemaChecks checks = SchemaConfigs.ChecksOf(topic.Configs);
        SchemaCache? payloadParser = checks.HasFlag(SchemaChecks.Payload) ? services.Schemas!.Value.Cache : null;
        List<SubjectCheck> subjects = [];
        if (checks.HasFlag(SchemaChecks.Keys)) subjects.Add(new SubjectCheck(image, payloadParser, topic.Name, isKey: true));
        if (checks.HasFlag(SchemaChecks.Values)) subjects.Add(new SubjectCheck(image, payloadParser, topic.Name, isKey: false));
        if (payloadParser is null) return Check(subjects, batch); // Checking only schema ids is cheap enough for this thread.
        return await WorkAsync(topic, () => Check(subjects, batch)).ConfigureAwait(false);
    }

    private Task<T> WorkAsync<T>(TopicImage topic, Func<T> check)
    {
        ConnectionQuota quota = request.Connection.Quota;
        Principal user = request.Connection.Principal;

        // Payloads are checked on shared threads, which divide their time fairly among queues. Each user has a queue. Requests that are
        // anonymous or come from a broker have a queue for each topic instead.
        string queueName = user == Principal.Anonymous || quota.IsExempt(request) ? $"records for {topic.Name}" : $"records of {user}";
        return services.Schemas!.Value.Work.RunAsync(queueName, check, time => quota.CountWork(request, time), _requestEnded.Token);
    }

    private static (SchemaVerdict Verdict, bool LacksSchema) Check(List<SubjectCheck> subjects, BufferSlice batch)
    {
        int index = 0;
        foreach (RecordView record in new RecordBatchView(batch.Span).BoundedRecords())
        {
            PausePoint.Pass(); // Lets the scheduler of the shared threads pause or cancel this check.
            if (record.IsValueSkipped) return (Invalid(record.WhySkipped), LacksSchema: false);
            foreach (SubjectCheck subject in subjects)
                if (subject.WhyInvalid(record) is { } refusal) return (Invalid(refusal), subject.LacksSchema);
            index++;
        }

        return default;

        SchemaVerdict Invalid(string reason) => new(BatchRefusal.ForRecord(index, reason));
    }
}
