using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>ReadKey, which is Chronik's own: a key's last record or its history, linearizably, from any replica.</summary>
internal sealed class ReadKeyHandler(GatewayServices services) : ApiHandler<ReadKeyRequest, ReadKeyResponse>(services, ApiKey.ReadKey)
{
    public override bool IsAdvertised => false;

    protected override void Authorize(ReadKeyRequest body, RequestAccess<ReadKeyResponse> access) =>
        access.Require(AclOperation.Read, AclResource.Topic(body.Topic));

    protected override async ValueTask<ReadKeyResponse> HandleAsync(ReadKeyRequest body, Request request)
    {
        (Partition? partition, KafkaError error) = Services.Node.FindLocalPartition(body.Topic, body.Partition);
        if (partition is null) return KeyReader.Refused(error, null);
        ReadKeyResponse response =
            await KeyReader.ReadAsync(body, partition, Services.Node.Metadata, Services.Time, request.ReserveAsync).ConfigureAwait(false);
        request.KeepMemory(response.Batches.Length);
        return response;
    }

    protected override ReadKeyResponse Failure(ReadKeyRequest body, Request request, KafkaError error) => KeyReader.Refused(error, null);
}
