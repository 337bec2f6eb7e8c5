using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using Chronik.Gateway;
using Chronik.Gateway.Access;
using Chronik.Gateway.Tls;
using Chronik.Metadata;
using Chronik.Security;
using Chronik.Server.Configuration;
using Microsoft.AspNetCore.Http.Features;

namespace Chronik.Server.Hosting;

/// <summary>
/// Finds out who sends an HTTP request, and asks for a login where one is needed. Where rights are checked, an operator needs Describe on
/// the cluster to read, and Alter to send commands. A client needs what a Kafka port would ask of it (<see cref="KafkaEntrance"/>).
/// </summary>
internal sealed class HttpLogins(ChronikOptions options)
{
    private const int KnownMax = 1000;

    private static readonly TimeSpan FailureDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>Checking a password takes 2 ms, and the console asks every second.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, Known> _known = new();
    private readonly byte[] _secret = RandomNumberGenerator.GetBytes(32);
    private volatile GatewayServices? _services;

    /// <summary>The node is ready: it knows users and rights.</summary>
    public void Begin(GatewayServices services) => _services = services;

    /// <summary>Why a request is not answered, with the status; null when it is. Sets the request's <see cref="HttpCaller"/>.</summary>
    public async ValueTask<(int Status, string Reason)?> RefusalAsync(HttpContext context, HttpAudience audience)
    {
        bool hasRights = options.Gateway.Access.Mode == AccessMode.On;
        if (!hasRights && audience == HttpAudience.Operators) return null;
        if (_services is not { } services)
            return hasRights || audience == HttpAudience.Clients ? (StatusCodes.Status503ServiceUnavailable, "the node is starting") : null;
        IPAddress? address = context.Connection.RemoteIpAddress;
        bool isNear = address is null || IPAddress.IsLoopback(address);
        bool isPrivate = isNear || options.Http.Tls is not null;
        if (hasRights && !isPrivate)
            return (StatusCodes.Status403Forbidden, "a password could be read on its way: set chronik.http = https://HOST:PORT");

        // Without users, a password in the request is that of a proxy.
        bool takesPasswords = isPrivate && KafkaEntrance.TakesPasswords(options);
        string? certified = CertifiedUser(context);
        Client client = new(
            certified is null ? Principal.Anonymous : Principal.OfUser(certified),
            address is null ? "unknown" : Client.HostOf(address.GetAddressBytes()));
        string? token = hasRights || takesPasswords ? BasicToken(context.Request) : null;
        if (token is not null)
        {
            if (await LogInAsync(services, client, token).ConfigureAwait(false) is not { } principal) return AskForLogin(context);
            client = client with { Principal = principal };
        }

        string? closed = KafkaEntrance.WhyClosed(
            options, new HttpArrival(isNear, context.Connection.LocalIpAddress, token is not null, certified is not null));
        context.Features.Set(new HttpCaller(client, services.Access, closed));
        if (audience != HttpAudience.Operators && closed is null) return null;
        if (audience == HttpAudience.Clients)
            return takesPasswords && token is null ? AskForLogin(context) : (StatusCodes.Status403Forbidden, closed!);
        return hasRights ? RefuseOperator(context, services, client) : null;
    }

    private string? CertifiedUser(HttpContext context) =>
        context.Features.Get<ITlsConnectionFeature>() is TlsSession { ClientName: { } name }
        ? options.Http.Info.Names is { } rules ? rules.Map(name) : name
        : null;

    private static string? BasicToken(HttpRequest request) =>
        AuthenticationHeaderValue.TryParse(request.Headers.Authorization, out AuthenticationHeaderValue? login) && login.Scheme == "Basic"
            ? login.Parameter
            : null;

    private static (int Status, string Reason)? RefuseOperator(HttpContext context, GatewayServices services, Client client)
    {
        bool reads = HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method);
        AclOperation operation = reads ? AclOperation.Describe : AclOperation.Alter;
        bool isAnonymous = client.Principal == Principal.Anonymous;
        if (services.Access.Allows(client, operation, AclResourceType.Cluster, AclRule.ClusterName, isAudited: !isAnonymous)) return null;
        return isAnonymous
            ? AskForLogin(context)
            : (StatusCodes.Status403Forbidden, $"{client.Principal} needs the right {operation} on the cluster");
    }

    private static (int Status, string Reason) AskForLogin(HttpContext context)
    {
        context.Response.Headers.WWWAuthenticate = "Basic realm=\"chronik\", charset=\"UTF-8\"";
        return (StatusCodes.Status401Unauthorized, "log in with a user and a password");
    }

    /// <summary>The user of a Basic login; null when it is wrong.</summary>
    private async Task<Principal?> LogInAsync(GatewayServices services, Client client, string token)
    {
        object users = services.Node.Metadata.Security.Credentials;
        string key = Convert.ToHexString(HMACSHA256.HashData(_secret, Encoding.UTF8.GetBytes(token)));
        long now = Environment.TickCount64;
        if (_known.TryGetValue(key, out Known? known) && known.UntilMs > now && ReferenceEquals(known.Users, users)) return known.Principal;
        SaslStep step = await Task.Run(() => Check(services, token)).ConfigureAwait(false);
        if (step.Identity is not { } identity)
        {
            services.Logins.Failed(client, $"HTTP: {step.Failure}");
            await Task.Delay(FailureDelay).ConfigureAwait(false);
            return null;
        }

        if (_known.Count >= KnownMax) _known.Clear();
        _known[key] = new Known(identity.Principal, users, now + (long)Memory.TotalMilliseconds);
        services.Logins.Succeeded(client with { Principal = identity.Principal }, "HTTP");
        return identity.Principal;
    }

    private static SaslStep Check(GatewayServices services, string token)
    {
        Span<byte> bytes = new byte[token.Length];
        if (!Convert.TryFromBase64String(token, bytes, out int length)) return SaslStep.Fail("the header is invalid");
        int colon = bytes[..length].IndexOf((byte)':');
        if (colon < 0) return SaslStep.Fail("the header is invalid");

        // PLAIN has the same parts: nothing, the user, and the password, each after a zero.
        bytes[colon] = 0;
        return new PlainExchange().Next([0, .. bytes[..length]], services.UsersAt(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));
    }

    /// <param name="Principal">The user.</param>
    /// <param name="Users">The credentials that the login was checked against. Any change makes it count no longer.</param>
    /// <param name="UntilMs">When the login is checked again.</param>
    private sealed record Known(Principal Principal, object Users, long UntilMs);
}
