using System.Globalization;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>The settings of a broker that decide about access, besides the ACLs.</summary>
/// <param name="SuperUsers">The value of super.users; null if the broker does not tell.</param>
/// <param name="AllowsUnprotected">The value of allow.everyone.if.no.acl.found; null if the broker does not tell.</param>
/// <param name="NamesAuthorizer">
/// True if authorizer.class.name is set. Otherwise chronik.kafka.acls decides about ACLs, and no request shows whether its value is
/// "on" or "log".
/// </param>
internal sealed record AclSettings(string? SuperUsers, bool? AllowsUnprotected, bool NamesAuthorizer)
{
    public const string SuperUsersKey = "super.users";
    public const string UnprotectedKey = "allow.everyone.if.no.acl.found";

    private const string AuthorizerKey = "authorizer.class.name";

    private static readonly RequestVersions Versions = new(1, 3);

    /// <summary>Asks one broker. Nothing is known if the client may not describe its settings.</summary>
    /// <exception cref="ClientException">No broker answers.</exception>
    public static Task<AclSettings> ReadAsync(KafkaCluster cluster) => cluster.RetryAsync("settings", async () =>
    {
        if (await cluster.BrokerIdsAsync() is not [int broker, ..]) return (Of(null), KafkaError.None);
        DescribeConfigsRequest.DescribeConfigsResource asked = new()
        {
            ResourceType = (sbyte)ConfigResourceKind.Broker,
            ResourceName = broker.ToString(CultureInfo.InvariantCulture),
            ConfigurationKeys = [SuperUsersKey, UnprotectedKey, AuthorizerKey],
        };
        DescribeConfigsResponse answer =
            await (await cluster.BrokerAsync(broker)).AskAsync(new DescribeConfigsRequest { Resources = [asked] }, Versions);
        return (Of(answer.Results[0]), KafkaError.None);
    });

    private static AclSettings Of(DescribeConfigsResponse.DescribeConfigsResult? result)
    {
        if (result is not { ErrorCode: 0 }) return new AclSettings(null, null, NamesAuthorizer: false);
        bool? allowsUnprotected = ValueOf(UnprotectedKey)?.Trim().Equals("true", StringComparison.OrdinalIgnoreCase);
        return new AclSettings(ValueOf(SuperUsersKey), allowsUnprotected, ValueOf(AuthorizerKey) is { Length: > 0 });

        // Kafka leaves the keys of its authorizer out if they are not set, and hides their values if they are.
        string? ValueOf(string key) => result.Configs.Find(one => one.Name == key) switch
        {
            null => string.Empty,
            { IsSensitive: true } => null,
            { } setting => setting.Value ?? string.Empty,
        };
    }
}
