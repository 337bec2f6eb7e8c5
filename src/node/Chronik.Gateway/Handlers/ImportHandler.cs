using System.Diagnostics;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// Import, which is Chronik's own: appends another cluster's batches at their offsets. Without batches, it tells where the copy ends.
/// </summary>
internal sealed class ImportHandler(GatewayServices services) : ApiHandler<ImportRequest, ImportResponse>(services, ApiKey.Import)
{
    public override bool IsAdvertised => false;

    protected override void Authorize(ImportRequest body, RequestAccess<ImportResponse> access) =>
        access.Require(AclOperation.Alter, AclResource.Cluster);

    protected override async ValueTask<ImportResponse> HandleAsync(ImportRequest body, Request request) =>
        new() { Partitions = [.. await Task.WhenAll(body.Partitions.Select(asked => ImportAsync(asked, request))).ConfigureAwait(false)] };

    protected override ImportResponse Failure(ImportRequest body, Request request, KafkaError error) =>
        new() { Partitions = body.Partitions.ConvertAll(_ => Refused(error, TextOf(error))) };

    private static ImportResponse.ImportResult Refused(KafkaError error, string? message = null) =>
        new() { ErrorCode = (short)error, ErrorMessage = message };

    private async Task<ImportResponse.ImportResult> ImportAsync(ImportRequest.ImportedPartition asked, Request request)
    {
        (Partition? partition, KafkaError error) = Services.Node.FindLocalPartition(asked.Topic, asked.Partition);
        if (partition is null) return Refused(error);
        if (PartitionImport.FindRefusal(partition.View, asked.Source, Services.Node.Metadata, Services.Node.ClusterId) is { } unfit)
            return Refused(unfit.Error, unfit.Message);
        if (asked.IsFollowed || asked.Batches is { Length: > 0 }) partition.NoteImporter();

        KafkaOffset logStart = new(asked.LogStartOffset);
        using ImportedBatches imported = new(Services.Buffers, new KafkaOffset(asked.EndOffset));
        if (imported.Prepare(request.SliceOf(asked.Batches), logStart) is { } flaw) return Refused(KafkaError.InvalidRecord, flaw);
        if (await PartitionImport.AppendAsync(partition, imported.Batches).ConfigureAwait(false) is { } refusal)
            return Refused(refusal.Error, refusal.Message);
        if (logStart > partition.View.LogStartOffset)
        {
            DeleteRecordsResult deleted = await partition.DeleteRecordsAsync(logStart).ConfigureAwait(false);
            if (deleted.Error != KafkaError.None) return Refused(deleted.Error);
        }

        PartitionView view = partition.View;
        bool isAbandoned = AbandonedCopies.Includes(partition, Stopwatch.GetTimestamp());
        return new() { LogStartOffset = view.LogStartOffset.Value, EndOffset = view.HighWatermark.Value, IsAbandoned = isAbandoned };
    }
}
