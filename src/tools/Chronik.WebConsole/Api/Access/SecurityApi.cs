using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Lists rules, users, quotas and endpoints. The caller needs the permissions that Kafka's requests for them need.</summary>
internal static class SecurityApi
{
    public static Task<RightsPage> AclsAsync(ApiCall call)
    {
        call.Require(AclOperation.Describe, AclResource.Cluster);
        ListQuery query = call.List;
        AccessSettings access = call.Api.Host.Access;
        SecurityImage security = call.Metadata.Security;
        AclRule[] rules =
        [
            .. security.Acls.Select(new AclFilter()).Where(rule => query.Matches(rule.Principal) || query.Matches(rule.ResourceName))
                .OrderBy(rule => rule.Principal, StringComparer.Ordinal).ThenBy(rule => rule.ResourceType)
                .ThenBy(rule => rule.ResourceName, StringComparer.Ordinal).ThenBy(rule => rule.Operation),
        ];
        string[] users =
            [.. security.Credentials.Keys.Select(user => user.Name).Distinct().Where(query.Matches).Order(StringComparer.Ordinal)];
        return Task.FromResult(new RightsPage(
            $"{access.Mode}".ToLowerInvariant(),
            call.May(AclOperation.DescribeConfigs, AclResource.Cluster) ? [.. access.SuperUsers.Select(user => user.Text)] : null,
            users.Length, [.. users.Take(ListQuery.RowsMax)], rules.Length, query.Offset, [.. query.PageOf(rules).Select(RuleRow.Of)]));
    }

    public static Task<UserPage> UsersAsync(ApiCall call)
    {
        call.Require(AclOperation.Describe, AclResource.Cluster);
        ListQuery query = call.List;
        IGrouping<string, ScramUser>[] users =
        [
            .. call.Metadata.Security.Credentials.Keys.Where(user => query.Matches(user.Name)).Order().GroupBy(user => user.Name),
        ];
        IEnumerable<UserRow> rows = query.PageOf(users).Select(user => new UserRow(
            user.Key, [.. user.Select(one => Scram.NameOf(one.Mechanism))], AccessFacts.RuleCount(call, user.Key)));
        return Task.FromResult(new UserPage(users.Length, query.Offset, [.. rows]));
    }

    public static Task<QuotaPage> QuotasAsync(ApiCall call)
    {
        call.Require(AclOperation.DescribeConfigs, AclResource.Cluster);
        ListQuery query = call.List;
        QuotaRow[] quotas =
        [
            .. call.Metadata.Security.Quotas.Where(one => query.Matches($"{one.Key.User} {one.Key.ClientId} {one.Key.Address}"))
                .OrderBy(one => one.Key).Select(one => new QuotaRow(one.Key.User, one.Key.ClientId, one.Key.Address, one.Value)),
        ];
        return Task.FromResult(new QuotaPage(quotas.Length, query.Offset, query.PageOf(quotas)));
    }

    public static Task<IReadOnlyList<EntranceRow>> EndpointsAsync(ApiCall call)
    {
        call.Require(AclOperation.DescribeConfigs, AclResource.Cluster);
        return Task.FromResult(call.Api.Host.Endpoints);
    }
}
