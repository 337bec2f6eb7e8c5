using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>AlterClientQuotas: sets and removes limits of users, client ids and addresses (KIP-546).</summary>
internal sealed class AlterClientQuotasHandler(GatewayServices services)
    : ApiHandler<AlterClientQuotasRequest, AlterClientQuotasResponse>(services, ApiKey.AlterClientQuotas)
{
    protected override void Authorize(AlterClientQuotasRequest body, RequestAccess<AlterClientQuotasResponse> access) =>
        access.Require(AclOperation.AlterConfigs, AclResource.Cluster);

    protected override async ValueTask<AlterClientQuotasResponse> HandleAsync(AlterClientQuotasRequest body, Request request)
    {
        AlterQuotas command = new([.. body.Entries.Select(Read)], body.ValidateOnly);
        IReadOnlyList<ItemResult> results = await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeout).ConfigureAwait(false);
        AlterClientQuotasResponse response = new();
        for (int i = 0; i < results.Count; i++)
        {
            response.Entries.Add(Describe(body.Entries[i], results[i].Error, results[i].Message));
            if (results[i].Error == KafkaError.None && !body.ValidateOnly)
                Services.Audit.Changed(request.Connection.Client, $"changed the quota of {TextOf(command.Entries[i])}");
        }

        return response;
    }

    protected override AlterClientQuotasResponse Failure(AlterClientQuotasRequest body, Request request, KafkaError error) =>
        new() { Entries = body.Entries.ConvertAll(entry => Describe(entry, error, null)) };

    private static QuotaAlteration Read(AlterClientQuotasRequest.EntryData entry) => new(
        [.. entry.Entity.Select(part => new QuotaEntityPart(part.EntityType, part.EntityName))],
        [.. entry.Ops.Select(change => new QuotaChange(change.Key, change.Remove ? null : change.Value))]);

    private static string TextOf(QuotaAlteration entry)
    {
        IEnumerable<string> entity = entry.Entity.Select(part => part.Name is { } name ? $"{part.Type} {name}" : $"every {part.Type}");
        IEnumerable<string> changes =
            entry.Changes.Select(change => change.Value is { } value ? $"{change.Key} = {value}" : $"no {change.Key}");
        return $"{string.Join(", ", entity)}: {string.Join(", ", changes)}";
    }

    private static AlterClientQuotasResponse.EntryData Describe(
        AlterClientQuotasRequest.EntryData entry, KafkaError error, string? message) => new()
        {
            ErrorCode = (short)error,
            ErrorMessage = message,
            Entity = entry.Entity.ConvertAll(
                part => new AlterClientQuotasResponse.EntityData { EntityType = part.EntityType, EntityName = part.EntityName }),
        };
}
