using System.Net;
using System.Security.Cryptography;
using System.Text;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Takes new passwords, under the rule of the Kafka ports: with TLS, or from the node's own machine.</summary>
/// <remarks>
/// A broker takes no password through the console's Kafka connections, because it cannot see how their caller has connected. So this node
/// makes the credential itself. Other nodes get only what the metadata stores, which is not enough to log in.
/// </remarks>
internal static class ConsolePasswords
{
    private const string HttpEndpoint = "HTTP";
    private const string UseLocalhost = "use the console on the node's own machine, at localhost";
    private const string Unencrypted = "A password must not cross a network without encryption";
    private const string ProtoParameter = "proto="; // In the header Forwarded (RFC 7239).
    private const int SaltBytes = 16;

    /// <summary>Why a caller may not send a password; null if it may.</summary>
    /// <param name="endpoints">Those of the node. The Kafka listeners come first.</param>
    public static string? RefusalOf(HttpContext context, IReadOnlyList<EntranceRow> endpoints)
    {
        bool hasTls = endpoints.Any(one => one is { Name: HttpEndpoint, HasTls: true });
        bool isLocal = context.Connection.RemoteIpAddress is { } address && IPAddress.IsLoopback(address);
        if (IsPlainBeforeProxy(context.Request)) return $"{Unencrypted}: use https, or {UseLocalhost}.";
        if (isLocal) return null;
        if (!hasTls) return $"{Unencrypted}: set chronik.http = https://HOST:PORT, or {UseLocalhost}.";
        return endpoints.TakeWhile(one => one.Name != HttpEndpoint).Any(kafka => kafka.HasTls)
            ? null
            : $"No Kafka listener has TLS, so this node takes no password from other machines: add such a listener, or {UseLocalhost}.";
    }

    /// <summary>Sets the password for both mechanisms, so that no older one works. Check the caller's permission first.</summary>
    public static async Task SetAsync(ApiCall call, string user, string password)
    {
        foreach (ScramMechanism mechanism in (ScramMechanism[])[ScramMechanism.Sha512, ScramMechanism.Sha256])
        {
            // The broker invents salts of this form for unknown users. Another form would show that this user exists.
            byte[] salt = Encoding.ASCII.GetBytes(Scram.TextOf(RandomNumberGenerator.GetBytes(SaltBytes)));
            CredentialChange change = new(new ScramUser(user, mechanism), Scram.CredentialOf(mechanism, password, salt));
            ItemResult result = (await call.Api.Node.SubmitAsync(new AlterCredentials([change]), call.Timeout))[0];
            Refusal.ThrowIfError(user, (short)result.Error, result.Message);
            call.Audit($"set the {Scram.NameOf(mechanism)} password of user {user}");
        }
    }

    /// <summary>
    /// True if the request began as plain HTTP. A proxy on this machine makes every caller look local, so the headers decide: the browser's
    /// Origin, where localhost is exempt, or else the scheme that a proxy reports.
    /// </summary>
    private static bool IsPlainBeforeProxy(HttpRequest request)
    {
        if (Uri.TryCreate(request.Headers.Origin, UriKind.Absolute, out Uri? page))
            return page.Scheme == Uri.UriSchemeHttp && !page.IsLoopback;
        IEnumerable<string> forwardedSchemes = request.Headers["Forwarded"].ToString().Split([',', ';'], StringSplitOptions.TrimEntries)
            .Where(pair => pair.StartsWith(ProtoParameter, StringComparison.OrdinalIgnoreCase))
            .Select(pair => pair[ProtoParameter.Length..].Trim('"'));
        return forwardedSchemes.Concat(request.Headers.GetCommaSeparatedValues("X-Forwarded-Proto"))
            .Contains(Uri.UriSchemeHttp, StringComparer.OrdinalIgnoreCase);
    }
}
