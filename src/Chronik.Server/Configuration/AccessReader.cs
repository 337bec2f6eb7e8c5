using Chronik.Gateway.Access;
using Chronik.Security;

namespace Chronik.Server.Configuration;

/// <summary>Reads how the permissions of clients are checked: a key of the broker, and those of Kafka.</summary>
internal sealed class AccessReader(ConfigurationLayers layers)
{
    private const string Key = "chronik.kafka.acls";
    private const string ClassKey = $"{ConfigurationLayers.BrokerSection}.authorizer.class.name";
    private const string SuperUsersKey = $"{ConfigurationLayers.BrokerSection}.super.users";
    private const string UnprotectedKey = $"{ConfigurationLayers.BrokerSection}.allow.everyone.if.no.acl.found";

    /// <exception cref="ChronikStartException">A value is wrong, or the keys contradict each other.</exception>
    public AccessSettings Read()
    {
        AccessSettings access = new()
        {
            Mode = Mode(),
            SuperUsers = SuperUsers(),
            AllowsUnprotected = bool.TryParse(layers.Find(UnprotectedKey)?.Text, out bool isOn) && isOn,
        };
        if (access.Mode == AccessMode.Log && IsSet(ClassKey)) layers.Warnings.NoEffect(ClassKey, $"{Key} = log refuses nothing");
        if (access.Mode != AccessMode.Off) return access;
        foreach (string key in (string[])[SuperUsersKey, UnprotectedKey])
            if (IsSet(key)) layers.Warnings.NoEffect(key, $"every client may do everything without {Key} = on");
        return access;
    }

    private bool IsSet(string key) => !string.IsNullOrWhiteSpace(layers.Find(key)?.Text);

    private AccessMode Mode()
    {
        bool hasClass = IsSet(ClassKey); // A class that is not Kafka's own is refused with the other configs of the broker.
        if (layers.Get(Key).IsDefault) return hasClass ? AccessMode.On : AccessMode.Off;
        return layers.Get(Key).Text switch
        {
            "off" or "false" => hasClass
                ? throw layers.InvalidValue(Key, $"contradicts {ClassKey}; leave one of them out")
                : AccessMode.Off,
            "log" => AccessMode.Log,
            "on" or "true" => AccessMode.On,
            _ => throw layers.InvalidValue(Key, "must be off, log or on"),
        };
    }

    private IReadOnlyList<Principal> SuperUsers()
    {
        try
        {
            return Authorizer.ParseSuperUsers(layers.Find(SuperUsersKey)?.Text ?? string.Empty);
        }
        catch (FormatException e)
        {
            throw layers.InvalidValue(SuperUsersKey, $"must be a list such as User:alice;User:bob: {e.Message}");
        }
    }
}
