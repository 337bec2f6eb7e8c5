using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Gateway.Access;

/// <summary>Signs each change of a group's dead letter configs: adds a config that names the client as their author.</summary>
/// <remarks>
/// A dead letter includes the original record only while its <see cref="LetterAuthor"/> may read that record. So a client cannot set or
/// remove the author itself. A client that no ACL can limit is not recorded.
/// </remarks>
internal sealed class LetterSigning(AccessControl control, Client client)
{
    public ConfigAlteration Sign(ConfigAlteration alteration)
    {
        if (alteration.Resource.Kind != ConfigResourceKind.Group) return alteration;
        List<ConfigChange> changes = [.. alteration.Changes.Where(change => change.Key != DeadLetterConfigs.Author)];
        ConfigChange[] signed = [.. changes.Where(change => NeedsAuthor(change.Key))];
        if (signed.Length > 0)
        {
            string? author = AuthorOf(removesConfig: signed.Any(Removes));
            changes.Add(new(DeadLetterConfigs.Author, author is null ? ConfigOperation.Delete : ConfigOperation.Set, author));
        }

        return alteration with { Changes = changes };
    }

    public ConfigReplacement Sign(ConfigReplacement replacement)
    {
        if (replacement.Resource.Kind != ConfigResourceKind.Group) return replacement;
        List<KeyValuePair<string, string?>> configs = [.. replacement.Configs.Where(config => config.Key != DeadLetterConfigs.Author)];
        string?[] values = [.. configs.Where(config => NeedsAuthor(config.Key)).Select(config => config.Value)];
        if (values.Length > 0 && AuthorOf(values.Any(string.IsNullOrEmpty)) is { } author)
            configs.Add(new(DeadLetterConfigs.Author, author));
        return replacement with { Configs = configs };
    }

    // Appending or subtracting nothing leaves a list as it is.
    private static bool Removes(ConfigChange change) =>
        change is { Operation: ConfigOperation.Delete } or { Operation: ConfigOperation.Set, Value: null or "" };

    private static bool NeedsAuthor(string key) => key is DeadLetterConfigs.Topic or DeadLetterConfigs.Copies;

    /// <summary>The author to record for the new values; null if none is needed.</summary>
    private string? AuthorOf(bool removesConfig)
    {
        if (!control.IsSubjectToAcls(client)) return null;

        // Records are copied only if both configs are set, so no author is needed once either is removed. A leftover author would make the
        // group appear in the list of groups that have configs.
        return removesConfig ? null : LetterAuthor.Of(client);
    }
}
