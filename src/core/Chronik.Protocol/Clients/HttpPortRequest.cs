using Chronik.Protocol.Messages;

namespace Chronik.Protocol.Clients;

/// <summary>
/// Asks a broker for an HTTP port, over Kafka's protocol: as a setting of all brokers, because a client does not know which broker has
/// answered at an address. The broker shows this setting only to a request that names it alone.
/// </summary>
internal static class HttpPortRequest
{
    public const string Key = "chronik.http";
    public const string RegistryKey = "chronik.registry";

    private const sbyte BrokerResource = 4;

    public static DescribeConfigsRequest For(string key) =>
        new() { Resources = [new() { ResourceType = BrokerResource, ResourceName = "", ConfigurationKeys = [key] }] };

    public static bool Matches(DescribeConfigsRequest request, string key = Key) =>
        request.Resources is [{ ResourceType: BrokerResource, ResourceName: "", ConfigurationKeys: [var asked] }] && asked == key;
}
