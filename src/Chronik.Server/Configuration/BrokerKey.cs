using System.Text.RegularExpressions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Server.Configuration;

/// <summary>One of Kafka's keys as the user has set it: NAME, or listener.name.LISTENER[.MECHANISM].NAME.</summary>
/// <param name="Full">The whole key, with the section.</param>
/// <param name="Name">Kafka's name of the setting.</param>
/// <param name="Text">The value.</param>
internal sealed partial record BrokerKey(string Full, string Name, string Text)
{
    public const string ListenerPrefix = "listener.name.";

    /// <summary>The listener's name in capitals; null for a key of the whole broker.</summary>
    public string? Listener { get; private init; }

    /// <summary>The SASL mechanism in capitals; null for a key of all mechanisms.</summary>
    public string? Mechanism { get; private init; }

    /// <summary>True for a key that Kafka has, and this broker has not.</summary>
    public bool IsOnlyKafkas => BrokerConfigs.Find(Name) is null;

    private static IEnumerable<string> Names =>
        [.. BrokerConfigs.Keys.Select(key => key.Name), .. UnusedKafkaKeys.Names, .. MissingProtections.Names, .. KafkaAliases.Names];

    /// <summary>Takes a key apart; null if neither Kafka nor this broker has it.</summary>
    /// <param name="name">The key without the section.</param>
    /// <param name="text">The value.</param>
    public static BrokerKey? Parse(string name, string text)
    {
        int start = StartsOfName(name).FirstOrDefault(at => IsKnown(name[at..]), -1);
        if (start < 0) return null;
        BrokerKey key = new($"{ConfigurationLayers.BrokerSection}.{name}", name[start..], text);
        if (start == 0) return key;
        string scope = name[ListenerPrefix.Length..(start - 1)].ToUpperInvariant();
        return WithMechanism().Match(scope) is { Success: true } match
            ? key with { Listener = match.Groups[1].Value, Mechanism = match.Groups[2].Value }
            : key with { Listener = scope };
    }

    /// <summary>Returns "; did you mean …?" for a key that does not exist, or an empty string.</summary>
    public static string DidYouMean(string name)
    {
        string before = $"{ConfigurationLayers.BrokerSection}.";
        IEnumerable<string> prefixes = StartsOfName(name).Select(at => before + name[..at]);
        return Nearest.Question(before + name, prefixes.SelectMany(prefix => Names.Select(known => prefix + known)));
    }

    /// <summary>Omits the value, because it may be a password.</summary>
    public override string ToString() => Full;

    private static bool IsKnown(string name) =>
        BrokerConfigs.Find(name) is not null || UnusedKafkaKeys.Has(name) || MissingProtections.Names.Contains(name);

    /// <summary>
    /// The indexes at which the setting's name may begin. In a listener's key, that is after any dot behind the prefix: the listener's name
    /// may have dots, or look like the first word of a setting (SSL).
    /// </summary>
    private static IEnumerable<int> StartsOfName(string name) => name.StartsWith(ListenerPrefix, StringComparison.Ordinal)
        ? Enumerable.Range(1, name.Length).Where(at => at > ListenerPrefix.Length + 1 && name[at - 1] == '.')
        : [0];

    [GeneratedRegex(@"^(.+)\.(SCRAM-SHA-256|SCRAM-SHA-512|PLAIN|OAUTHBEARER|GSSAPI)$")]
    private static partial Regex WithMechanism();
}
