using Chronik.Client;
using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Sends an <see cref="HttpPortRequest"/>.</summary>
internal static class HttpPortQuestion
{
    private static readonly RequestVersions Versions = new(1, 3);

    /// <summary>The address at which the broker listens for HTTP; null if it does not tell.</summary>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task<Uri?> AskAsync(ClientConnection broker, string key = HttpPortRequest.Key)
    {
        DescribeConfigsResponse answer = await broker.AskAsync(HttpPortRequest.For(key), Versions);
        Refusal.ThrowIfError($"the HTTP port of {broker.Address}", answer.Results[0].ErrorCode, answer.Results[0].ErrorMessage);
        string? address = answer.Results[0].Configs.Find(one => one.Name == key)?.Value;
        return Uri.TryCreate(address, UriKind.Absolute, out Uri? uri) && uri.Scheme is "http" or "https" ? uri : null;
    }
}
