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
using Microsoft.AspNetCore.Http.Features;

namespace Chronik.Http;

/// <summary>
/// Finds out who sends an HTTP request, and asks for a login where one is needed. Where ACLs are checked, an operator needs Describe on
/// the cluster to read, and Alter to send commands. A client needs what a Kafka port would ask of it (<see cref="HttpAccessPolicy"/>), and
/// so does an operator where they are not checked.
/// </summary>
/// <remarks>
/// ACLs have three modes. On enforces them, Off ignores them, and Log only writes to the audit log what On would refuse. A connection is
/// private if it has TLS or comes from this machine. Passwords and tokens count only on private connections.
/// </remarks>
internal sealed class HttpLogins(AccessSettings access, HttpAccessPolicy policy)
{
    private const string LogIn = "log in with a user and a password";
    private const string NeedsOwnRule = "no Kafka port admits this user, so it needs a rule on the cluster that has its name";

    private const int CacheMax = 1000;

    public static readonly TimeSpan FailureDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>Checking a password takes 2 ms, and the console asks every second.</summary>
    private static readonly TimeSpan CacheTime = TimeSpan.FromMinutes(1);

    private readonly AccessMode _mode = access.Mode;
    private readonly Authorizer _authorizer = new(access.SuperUsers);
    private readonly ConcurrentDictionary<string, CachedLogin> _cache = new();
    private readonly byte[] _cacheKeySecret = RandomNumberGenerator.GetBytes(32);
    private volatile GatewayServices? _services;

    private string NeedsTls => $"a password could be read on its way: set {policy.TlsSetting}";

    /// <summary>The node is ready: it knows users and ACLs.</summary>
    public void OnNodeReady(GatewayServices services) => _services = services;

    /// <summary>True if a request changes nothing.</summary>
    public static bool IsReadOnly(HttpRequest request) => HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);

    /// <summary>The caller's address, as rules name it.</summary>
    public static string HostOf(HttpContext context) =>
        context.Connection.RemoteIpAddress is { } address ? Client.HostOf(address.GetAddressBytes()) : "unknown";

    /// <summary>Why a request is not served; null if it is. Sets the request's <see cref="HttpCaller"/>.</summary>
    public async ValueTask<HttpRefusal?> AuthorizeAsync(HttpContext context, RouteAccess route)
    {
        HttpAudience audience = route.Audience;
        bool checksAcls = _mode == AccessMode.On;

        // Without logins and ACLs, a route for operators serves every caller. It identifies the caller only for the audit log, which
        // records commands and, in the mode Log, the requests that would be refused.
        CallerOrigin origin = OriginOf(context);
        bool asksOperator = checksAcls || policy.AsksOperator(origin);
        bool isForAnybody = !asksOperator && audience == HttpAudience.Operators;
        if (isForAnybody && _mode == AccessMode.Off && IsReadOnly(context.Request)) return null;
        bool needsReadyNode = asksOperator || audience == HttpAudience.KafkaClients;
        if (_services is not { } services) return needsReadyNode ? HttpRefusal.Starting : null;

        // The caller is the user of its certificate, unless it sends a Bearer token or a password.
        Client client = new(policy.CertifiedUser(origin) is { } name ? Principal.OfUser(name) : Principal.Anonymous, HostOf(context));
        bool isPrivate = policy.IsPrivate(origin);
        if (!isPrivate && _mode != AccessMode.Off) AuditRefusal(context, services, client, NeedsTls);
        if (!isPrivate && checksAcls) return HttpRefusal.Forbidden(NeedsTls);

        ISaslExchange[] bearerLogins = isPrivate && route.IsRegistry ? [.. policy.BearerLogins(origin)] : [];
        if (bearerLogins.Length > 0 && TokenOf(context.Request, "Bearer") is { } bearer)
            return await BearerLogin.AuthenticateAsync(context, services, client, bearerLogins, bearer).ConfigureAwait(false);

        // Where this node has no use for passwords, a password in the request is meant for a proxy, and is ignored.
        bool hasUsers = policy.TakesPasswords || checksAcls || (isForAnybody && _mode == AccessMode.Log);
        if (isPrivate && hasUsers && TokenOf(context.Request, "Basic") is { } token)
        {
            Principal? user = await LogInAsync(services, client, token).ConfigureAwait(false);
            if (user is null && !isForAnybody) return AskForLogin(context);
            client = client with { Principal = user ?? Principal.Anonymous };
            origin = origin with { HasPassword = user is not null };
        }

        HttpCaller caller = new(client, services.Access, policy.DenialReason(origin));
        context.Features.Set(caller);

        // A route for both audiences first tries the caller as a Kafka client, and then as an operator.
        bool servesClients = audience != HttpAudience.Operators;
        bool servesOperators = audience != HttpAudience.KafkaClients;
        if (servesClients && caller.ClientDenialReason is null) return null;
        bool lacksIdentity = policy.AsksOperator(origin) && !(isPrivate && policy.HasKafkaIdentity(origin));
        if (servesOperators && !lacksIdentity) return RefuseOperator(context, services, caller, origin);
        if (servesOperators && !isPrivate) return HttpRefusal.Forbidden(NeedsTls);
        // No Kafka port would serve this caller. Ask for a password or a token if one could change that.
        bool mayLogIn = isPrivate && policy.TakesPasswords && !origin.HasPassword;
        if (bearerLogins.Length > 0 && !mayLogIn) return BearerLogin.Challenge(context);
        return mayLogIn ? AskForLogin(context) : HttpRefusal.Forbidden(caller.ClientDenialReason!);
    }

    private static CallerOrigin OriginOf(HttpContext context) => new(
        IsLoopback: context.Connection.RemoteIpAddress is not { } address || IPAddress.IsLoopback(address),
        context.Connection.LocalIpAddress,
        HasPassword: false,
        (context.Features.Get<ITlsConnectionFeature>() as TlsSession)?.ClientName);

    private static string? TokenOf(HttpRequest request, string scheme) =>
        AuthenticationHeaderValue.TryParse(request.Headers.Authorization, out AuthenticationHeaderValue? login) && login.Scheme == scheme
            ? login.Parameter
            : null;

    private static AclOperation OperationOf(HttpRequest request) => IsReadOnly(request) ? AclOperation.Describe : AclOperation.Alter;

    private static HttpRefusal AskForLogin(HttpContext context)
    {
        context.Response.Headers.WWWAuthenticate = "Basic realm=\"chronik\", charset=\"UTF-8\"";
        return new HttpRefusal(StatusCodes.Status401Unauthorized, LogIn);
    }

    private HttpRefusal? RefuseOperator(
        HttpContext context, GatewayServices services, HttpCaller caller, CallerOrigin origin)
    {
        if (_mode == AccessMode.Off) return null;
        Client client = caller.Client;
        AclOperation operation = OperationOf(context.Request);
        bool isAnonymous = client.Principal == Principal.Anonymous;

        // A browser always tries without a login first. That refusal is not worth a line in the audit log.
        bool isAudited = !(isAnonymous && _mode == AccessMode.On && IsReadOnly(context.Request));

        // User:* and allow.everyone.if.no.acl.found cover only callers whom a Kafka port admits. Any other caller is unknown, unless it is
        // a super user or the deciding ACL names it.
        bool isUnknownUser = isAnonymous
            ? caller.ClientDenialReason is not null
            : !policy.HasKafkaIdentity(origin) && !HasOwnRule(services, client, operation);
        if (isUnknownUser && isAudited) AuditRefusal(context, services, client, isAnonymous ? LogIn : NeedsOwnRule);
        bool isAllowed = isUnknownUser
            ? _mode == AccessMode.Log
            : services.Access.Allows(client, operation, AclResourceType.Cluster, AclRule.ClusterName, isAudited);
        if (isAllowed) return null;
        if (isAnonymous) return AskForLogin(context);
        string refusal = $"{client.Principal} needs the permission {operation} on the cluster";
        return HttpRefusal.Forbidden(isUnknownUser ? $"{refusal}: {NeedsOwnRule}" : refusal);
    }

    /// <summary>True for a super user, or if the ACL that decides names this user instead of User:*.</summary>
    private bool HasOwnRule(GatewayServices services, Client client, AclOperation operation)
    {
        AclTable acls = services.Node.Metadata.Security.Acls;
        AclDecision decision = _authorizer.Decide(acls, client, operation, AclResourceType.Cluster, AclRule.ClusterName);
        return decision.Reason == AclReason.SuperUser || decision.Rule?.Principal == client.Principal.Text;
    }

    private void AuditRefusal(HttpContext context, GatewayServices services, Client client, string reason) => services.Audit.Refused(
        client, OperationOf(context.Request), AclResourceType.Cluster, AclRule.ClusterName, $"on the HTTP port, {reason}",
        isOnlyLogged: _mode == AccessMode.Log);

    /// <summary>The user of a Basic login; null when it is wrong.</summary>
    private async Task<Principal?> LogInAsync(GatewayServices services, Client client, string token)
    {
        object users = services.Node.Metadata.Security.Credentials;
        string key = Convert.ToHexString(HMACSHA256.HashData(_cacheKeySecret, Encoding.UTF8.GetBytes(token)));
        long now = Environment.TickCount64;
        if (_cache.TryGetValue(key, out CachedLogin? cached) && cached.UntilMs > now && ReferenceEquals(cached.Users, users))
            return cached.Principal;
        SaslStep step = await Task.Run(() => CheckPassword(services, token)).ConfigureAwait(false);
        if (step.Identity is not { } identity)
        {
            services.LoginLog.Failed(client, $"HTTP: {step.Failure}");
            await Task.Delay(FailureDelay).ConfigureAwait(false);
            return null;
        }

        if (_cache.Count >= CacheMax) _cache.Clear();
        _cache[key] = new CachedLogin(identity.Principal, users, now + (long)CacheTime.TotalMilliseconds);
        services.LoginLog.Succeeded(client with { Principal = identity.Principal }, "HTTP");
        return identity.Principal;
    }

    private static SaslStep CheckPassword(GatewayServices services, string token)
    {
        Span<byte> bytes = new byte[token.Length];
        if (!Convert.TryFromBase64String(token, bytes, out int length)) return SaslStep.Fail("the header is invalid");
        int colon = bytes[..length].IndexOf((byte)':');
        if (colon < 0) return SaslStep.Fail("the header is invalid");

        // Turns user:password into the message of SASL PLAIN, which is \0user\0password.
        bytes[colon] = 0;
        long nowMs = services.Time.GetUtcNow().ToUnixTimeMilliseconds();
        return new PlainExchange().Next([0, .. bytes[..length]], services.UsersAt(nowMs));
    }

    /// <param name="Principal">The user.</param>
    /// <param name="Users">The credentials that the login was checked against. Any change of them ends the cached login.</param>
    /// <param name="UntilMs">When the login is checked again.</param>
    private sealed record CachedLogin(Principal Principal, object Users, long UntilMs);
}
