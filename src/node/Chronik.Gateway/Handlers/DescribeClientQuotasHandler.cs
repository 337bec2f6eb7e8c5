using System.Collections.Immutable;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeClientQuotas: the limits of the users, client ids and addresses that a filter selects (KIP-546).</summary>
internal sealed class DescribeClientQuotasHandler(GatewayServices services)
    : ApiHandler<DescribeClientQuotasRequest, DescribeClientQuotasResponse>(services, ApiKey.DescribeClientQuotas)
{
    protected override void Authorize(DescribeClientQuotasRequest body, RequestAccess<DescribeClientQuotasResponse> access) =>
        access.Require(AclOperation.DescribeConfigs, AclResource.Cluster);

    protected override ValueTask<DescribeClientQuotasResponse> HandleAsync(DescribeClientQuotasRequest body, Request request)
    {
        QuotaFilter filter = new(
            [.. body.Components.Select(part => new QuotaFilterPart(part.EntityType, (QuotaMatchType)part.MatchType, part.Match))],
            body.Strict);
        if (filter.Refusal is { } refusal)
            return new(new DescribeClientQuotasResponse { ErrorCode = (short)refusal.Error, ErrorMessage = refusal.Message });
        DescribeClientQuotasResponse response = new() { Entries = [] };
        foreach ((QuotaEntity entity, ImmutableSortedDictionary<string, double> limits) in
            Services.Node.Metadata.Security.Quotas.Where(entry => filter.Matches(entry.Key)).OrderBy(entry => entry.Key))
        {
            response.Entries.Add(new()
            {
                Entity =
                [
                    .. entity.Parts.Select(
                        part => new DescribeClientQuotasResponse.EntityData { EntityType = part.Type, EntityName = part.Name }),
                ],
                Values = [.. limits.Select(limit => new DescribeClientQuotasResponse.ValueData { Key = limit.Key, Value = limit.Value })],
            });
        }

        return new(response);
    }

    protected override DescribeClientQuotasResponse Failure(DescribeClientQuotasRequest body, Request request, KafkaError error) =>
        new() { ErrorCode = (short)error, ErrorMessage = TextOf(error) };
}
