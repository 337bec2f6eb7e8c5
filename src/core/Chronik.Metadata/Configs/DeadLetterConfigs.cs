using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The configs for the dead letters of share groups, with the names of KIP-1191.</summary>
internal static class DeadLetterConfigs
{
    public const string Topic = QueueKeys.LetterTopic;
    public const string Consent = QueueKeys.TakesLetters;
    public const string Prefix = "errors.deadletterqueue.topic.name.prefix";
    public const string Copies = QueueKeys.LetterCopies;

    /// <summary>The last user to set the topic or copy.record.enable. Only brokers set this config, and clients do not see it.</summary>
    public const string Author = "chronik.letters.author";

    public static readonly ConfigKey AuthorKey = Key(Author, ConfigType.String, "", "The user whose permissions limit the copies.");

    public static readonly ConfigKey TopicKey =
        Key(Consent, ConfigType.Boolean, "false", "Whether share groups may use this topic for their dead letters.");

    public static readonly ConfigKey[] GroupKeys =
    [
        Key(
            Topic, ConfigType.List, "",
            "The topic that gets a letter for each record that is rejected, or delivered too often. Of several, dlq.orders gets those "
            + "of orders, and the first gets all that have no topic of their own."),
        Key(Copies, ConfigType.Boolean, "false", "Whether a dead letter has the key, the value and the headers of its record."),
    ];

    public static readonly ConfigKey[] BrokerKeys =
    [
        Key(Prefix, ConfigType.String, "dlq.", "The names of topics for dead letters begin so.") with { IsDynamic = true },
        Key("errors.deadletterqueue.auto.create.topics.enable", ConfigType.Boolean, "false", "Only 'false' is accepted.")
            with { Check = ConfigValues.OneOf("false") },
    ];

    /// <summary>True if share groups may use a topic for their dead letters.</summary>
    public static bool Consents(TopicImage topic) => bool.TryParse(topic.Configs.GetValueOrDefault(Consent), out bool consents) && consents;

    /// <summary>The topic after which a topic for letters is named: orders for dlq.orders.</summary>
    public static string QueueOf(string letterTopic) => letterTopic[(letterTopic.IndexOf('.', StringComparison.Ordinal) + 1)..];

    /// <summary>Empty for a group without dead letters.</summary>
    public static string[] TopicsOf(MetadataImage image, string group) =>
        ConfigValues.List(image.ConfigsOf(ConfigResource.OfGroup(group)).GetValueOrDefault(Topic) ?? "");

    /// <summary>The configs for a group's letters about one topic; null for a group without dead letters.</summary>
    public static DeadLetterConfig? Parse(MetadataImage image, string group, string source)
    {
        if (TopicsOf(image, group) is not [string first, ..] topics) return null;
        IReadOnlyDictionary<string, string> own = image.ConfigsOf(ConfigResource.OfGroup(group));
        string topic = Array.Find(topics, name => QueueOf(name) == source) ?? first;
        return new(topic, own.GetValueOrDefault(Copies) == "true") { Author = own.GetValueOrDefault(Author) };
    }

    public static string? RefuseTarget(Draft draft, string name, string value)
    {
        if (name != Topic) return null;
        if (value.Contains(',') && draft.Image.Level < FeatureLevel.Newest) return GroupConfigs.NeedsNewestLevel($"A list in {Topic}");
        string? problem = ConfigValues.List(value).Select(DeliveryTargets.Of(draft).ForDeadLetters).Select(DeliveryTargets.RefuseName)
            .FirstOrDefault(one => one is not null);
        return problem is null ? null : $"Invalid value for configuration {Topic}: {problem}.";
    }

    private static ConfigKey Key(string name, ConfigType type, string value, string doc) =>
        new() { Name = name, Type = type, Default = value, Check = _ => null, Doc = doc };
}
