using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Gateway.Access;

/// <summary>Adds the <see cref="LetterAuthor"/> to each change of a group's dead letters. A client cannot set or remove it.</summary>
internal sealed class LetterSigning(AccessControl control, MetadataImage image, Client client)
{
    public ConfigAlteration Sign(ConfigAlteration alteration)
    {
        if (alteration.Resource.Kind != ConfigResourceKind.Group) return alteration;
        List<ConfigChange> changes = [.. alteration.Changes.Where(change => change.Key != DeadLetterConfigs.Author)];
        string?[] values = [.. changes.Where(change => NeedsAuthor(change.Key)).Select(NewValueOf)];
        if (values.Length > 0)
        {
            string? author = AuthorOf(values);
            changes.Add(new(DeadLetterConfigs.Author, author is null ? ConfigOperation.Delete : ConfigOperation.Set, author));
        }

        return alteration with { Changes = changes };
    }

    public ConfigReplacement Sign(ConfigReplacement replacement)
    {
        if (replacement.Resource.Kind != ConfigResourceKind.Group) return replacement;
        List<KeyValuePair<string, string?>> configs = [.. replacement.Configs.Where(config => config.Key != DeadLetterConfigs.Author)];
        string?[] values = [.. configs.Where(config => NeedsAuthor(config.Key)).Select(config => config.Value)];
        if (values.Length > 0 && AuthorOf(values) is { } author) configs.Add(new(DeadLetterConfigs.Author, author));
        return replacement with { Configs = configs };
    }

    private static string? NewValueOf(ConfigChange change) => change.Operation == ConfigOperation.Delete ? null : change.Value;

    private static bool NeedsAuthor(string key) => key is DeadLetterConfigs.Topic or DeadLetterConfigs.Copies;

    /// <summary>The author to record for the new values; null if none is needed.</summary>
    private string? AuthorOf(string?[] values)
    {
        if (image.Level < DeadLetterConfigs.AuthorKey.Since || !control.Limits(client)) return null;

        // If one config is removed, no records are copied. An author would then only keep a group without configs listed.
        bool removesConfig = values.Any(string.IsNullOrEmpty);
        return removesConfig ? null : LetterAuthor.Of(client);
    }
}
