using System.Globalization;
using Chronik.Metadata;

namespace Chronik.Server.Configuration;

/// <summary>
/// Finds the value of one of Kafka's keys for a listener: a key with the listener's name takes precedence, and one with the mechanism's
/// name over that. Remembers which keys were found, because the others have no effect (<see cref="IneffectiveKeys"/>).
/// </summary>
/// <param name="configured">The keys that the user has set.</param>
internal sealed class ListenerKeys(IReadOnlyList<BrokerKey> configured)
{
    private readonly HashSet<BrokerKey> _used = [];

    /// <summary>The keys that no <see cref="Find"/> has returned.</summary>
    public IEnumerable<BrokerKey> Unused => configured.Where(key => !_used.Contains(key));

    /// <summary>The full name of a key that a listener has alone.</summary>
    public static string OwnKey(string port, string name) =>
        $"{ConfigurationLayers.BrokerSection}.{BrokerKey.ListenerPrefix}{port.ToLowerInvariant()}.{name}";

    /// <summary>The key that holds for a listener; null when none is set. The caller must put its value into effect.</summary>
    /// <param name="port">The listener's name; null for a setting of the whole broker.</param>
    /// <param name="name">Kafka's name of the setting.</param>
    /// <param name="mechanism">The SASL mechanism, for a setting that each may have alone.</param>
    public BrokerKey? Find(string? port, string name, string? mechanism = null)
    {
        BrokerKey? key = Peek(port, name, mechanism);
        if (key is not null) _used.Add(key);
        return key;
    }

    /// <summary>As <see cref="Find"/>, for a value that may remain without effect.</summary>
    public BrokerKey? Peek(string? port, string name, string? mechanism = null) => configured
        .Where(key => key.Name == name && key.Text.Length > 0)
        .Where(key => key.Listener is null || key.Listener == port)
        .Where(key => key.Mechanism is null || key.Mechanism == mechanism)
        .OrderBy(key => (key.Mechanism is null, key.Listener is null)) // False sorts first: the most specific key wins.
        .FirstOrDefault();

    /// <summary>As <see cref="Find"/>, for a number with a default.</summary>
    /// <exception cref="ChronikStartException">The value is no number.</exception>
    public long Number(string? port, string name, string? mechanism = null)
    {
        if (Find(port, name, mechanism) is not { } key) return long.Parse(BrokerConfigs.Find(name)!.Default, CultureInfo.InvariantCulture);
        return long.TryParse(key.Text, NumberStyles.Integer, CultureInfo.InvariantCulture, out long number) && number >= 0
            ? number
            : throw new ChronikStartException($"{key.Full} = {key.Text}: must be a whole number from 0");
    }
}
