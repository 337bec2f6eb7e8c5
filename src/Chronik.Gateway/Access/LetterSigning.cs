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
        string?[] values =
            [.. changes.Where(one => Directs(one.Key)).Select(one => one.Operation == ConfigOperation.Delete ? null : one.Value)];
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
        string?[] values = [.. configs.Where(config => Directs(config.Key)).Select(config => config.Value)];
        if (values.Length > 0 && AuthorOf(values) is { } author) configs.Add(new(DeadLetterConfigs.Author, author));
        return replacement with { Configs = configs };
    }

    private static bool Directs(string key) => key is DeadLetterConfigs.Topic or DeadLetterConfigs.Copies;

    /// <summary>Removing either config ends the copies. A group without configs should then not stay listed for its author.</summary>
    private string? AuthorOf(string?[] values) =>
        image.Level >= DeadLetterConfigs.AuthorKey.Since && control.Limits(client) && !values.Any(string.IsNullOrEmpty)
            ? LetterAuthor.Of(client)
            : null;
}
