using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>ReadKeys, which is Chronik's own: many questions to a partition's indexes, linearizably, from any replica.</summary>
internal sealed class ReadKeysHandler(GatewayServices services) : ApiHandler<ReadKeysRequest, ReadKeysResponse>(services, ApiKey.ReadKeys)
{
    public override bool IsAdvertised => false;

    protected override void Authorize(ReadKeysRequest body, RequestAccess<ReadKeysResponse> access) =>
        access.Require(AclOperation.Read, AclResource.Topic(body.Topic));

    protected override async ValueTask<ReadKeysResponse> HandleAsync(ReadKeysRequest body, Request request)
    {
        (Partition? partition, KafkaError error) = Services.Node.FindLocalPartition(body.Topic, body.Partition);
        if (partition is null) return KeyReader.RefusedAll(error, null);
        ReadKeysResponse response =
            await KeyReader.ReadAsync(body, partition, Services.Node.Metadata, Services.Time, request.ReserveAsync).ConfigureAwait(false);
        request.KeepMemory(response.Answers.Sum(part => (long)part.Batches.Length));
        return response;
    }

    protected override ReadKeysResponse Failure(ReadKeysRequest body, Request request, KafkaError error) =>
        KeyReader.RefusedAll(error, null);
}
