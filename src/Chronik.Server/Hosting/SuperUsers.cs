using Chronik.Broker;
using Chronik.Broker.Tls;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Security;
using Chronik.Server.Configuration;

namespace Chronik.Server.Hosting;

/// <summary>Refuses to start where ACLs are checked, but no client could ever create one.</summary>
internal static class SuperUsers
{
    private const string Key = $"{ConfigurationLayers.BrokerSection}.super.users";

    /// <summary>The first user is in the metadata moments after a cluster was founded.</summary>
    private static readonly TimeSpan FirstUserTimeout = TimeSpan.FromSeconds(10);

    /// <exception cref="ChronikStartException">No super user can log in.</exception>
    public static async Task RequireAsync(ChronikOptions options, IBrokerNode node)
    {
        long since = Environment.TickCount64;
        while (WhyNone(options, node.Metadata.Security) is { } reason)
        {
            if (Environment.TickCount64 - since > FirstUserTimeout.TotalMilliseconds) throw new ChronikStartException(reason);
            await Task.Delay(50).ConfigureAwait(false);
        }
    }

    /// <summary>Why the options alone show that no super user can log in; null if that depends on the cluster's users.</summary>
    /// <remarks>Only a new cluster gets a first user, so a start that is bound to fail must not create the cluster.</remarks>
    public static string? WhyNoneEver(ChronikOptions options, HostParts parts)
    {
        if (WhyNone(options, SecurityImage.Empty) is not { } reason) return null;
        bool getsUsers = options.Cluster is not null || options.AdminPasswordFile is not null || parts.Users.Any();
        bool mayHaveUsers = getsUsers || DataFolder.HasData(options.Storage.DataDirectory);
        return mayHaveUsers && options.Gateway.Access.SuperUsers.Count > 0 ? null : reason;
    }

    /// <summary>Why no super user can log in; null when one can, or when ACLs are not checked.</summary>
    public static string? WhyNone(ChronikOptions options, SecurityImage users)
    {
        const string Why = "chronik.kafka.acls = on, but no super user can log in";
        AccessSettings access = options.Gateway.Access;
        if (access.Mode != AccessMode.On || access.SuperUsers.Any(user => options.Kafka.Any(listener => CanLogIn(user, listener, users))))
            return null;
        return access.SuperUsers.Count == 0
            ? $"{Why}: name one in {Key}, such as User:{FirstAdmin.Name}. In a new cluster, {FirstAdmin.Key} gives it a password"
            : $"{Why}: {Key} = {string.Join(';', access.SuperUsers)}. A user needs a password and a listener with SASL, or a certificate. "
                + $"{FirstAdmin.Key} gives a new cluster its first user; in an old one, set the password with chronik.kafka.acls = log";
    }

    private static bool CanLogIn(Principal user, Listener listener, SecurityImage users)
    {
        if (listener.Info.Login is { } login)
            return login.Mechanisms.Any(name => name switch
            {
                BearerExchange.Name => true, // Only the issuer knows its users.
                PlainExchange.Name => users.Credentials.Keys.Any(known => known.Name == user.Name),
                _ => users.Credentials.ContainsKey(new ScramUser(user.Name, Scram.Find(name))),
            });
        ClientCertificates certificates = listener.Tls?.Clients ?? ClientCertificates.None;
        return user == Principal.Anonymous ? certificates != ClientCertificates.Required : certificates != ClientCertificates.None;
    }
}
