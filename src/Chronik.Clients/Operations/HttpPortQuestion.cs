using Chronik.Metadata;
using Chronik.Protocol.Messages;

namespace Chronik.Clients;

/// <summary>
/// Asks a broker for an HTTP port, over Kafka's protocol: as a setting of all brokers, because a client does not know which broker has
/// answered at an address. The broker shows this setting only to a request that names it alone.
/// </summary>
internal static class HttpPortQuestion
{
    public const string Key = "chronik.http";
    public const string RegistryKey = "chronik.registry";

    private const short Version = 3;

    public static bool Is(DescribeConfigsRequest request, string key = Key) =>
        request.Resources is [{ ResourceType: (sbyte)ConfigResourceKind.Broker, ResourceName: "", ConfigurationKeys: [var asked] }]
        && asked == key;

    /// <summary>The address at which the broker listens for HTTP; null if it does not tell.</summary>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task<Uri?> AskAsync(ClientConnection broker, string key = Key)
    {
        DescribeConfigsResponse answer = await broker.AskAsync(new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = (sbyte)ConfigResourceKind.Broker, ResourceName = "", ConfigurationKeys = [key] }],
        }, Version);
        Refusal.Require($"the HTTP port of {broker.Address}", answer.Results[0].ErrorCode, answer.Results[0].ErrorMessage);
        string? address = answer.Results[0].Configs.Find(one => one.Name == key)?.Value;
        return Uri.TryCreate(address, UriKind.Absolute, out Uri? uri) && uri.Scheme is "http" or "https" ? uri : null;
    }
}
