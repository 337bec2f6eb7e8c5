using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>
/// Checks that a dead letter is not forged. Any producer of its topic can write its headers, and the operator who sends it back can often
/// write to more topics than that producer.
/// </summary>
/// <remarks>
/// A letter's origin is the topic, partition and offset of the failed record. A letter passes if it matches the record there, if its group
/// reads that partition, and if every user who may write letters may also read or write the origin's topic.
/// </remarks>
/// <param name="topic">The topic with the letters.</param>
/// <param name="trusted">The origins for which the caller wants no proof.</param>
internal sealed class LetterProof(KafkaCluster cluster, string topic, IReadOnlyCollection<string> trusted)
{
    private const int CachedGroupsMax = 100; // Each forged letter can name another group.

    private readonly Dictionary<(string Group, bool NeedsSetting), (IReadOnlyList<LagRow> Reads, string? Problem)> _groups = [];
    private readonly Dictionary<string, string?> _untrustedWriters = []; // By origin.
    private IReadOnlyList<AclRule> _rules = []; // Empty if the caller may not see them.
    private bool _seesRules;
    private bool? _hasAcls;

    /// <summary>
    /// Whether letters about this origin must be checked. Without ACLs they need no check, because every producer can write to the origin
    /// anyway. Also loads the ACLs that <c>FindProblemAsync</c> uses.
    /// </summary>
    public async Task<bool> IsNeededAsync(LetterOrigin origin)
    {
        if (trusted.Contains(origin.Topic)) return false;
        _hasAcls ??= await LoadAclsAsync();
        return _hasAcls.Value;
    }

    /// <summary>Why the letter may be forged, or be about a deleted topic with the origin's name; null if it passes.</summary>
    /// <param name="original">The record at the letter's origin; null if there is none.</param>
    public async Task<string?> FindProblemAsync(DeadLetter letter, NewRecord content, NewRecord? original)
    {
        LetterOrigin origin = letter.Origin!;
        if (original is not { } record) return $"there is no record {origin} to compare it with.";
        if (letter.HasCopy && !AreEqual(content, record)) return $"its copy differs from the record {origin}.";
        if (letter.Group is not { Length: > 0 and <= 1_000 } group) return "its headers name no group.";

        // A subscription of Chronik.Hosting writes its letters itself. No setting of its group names their topic, so only the ACLs can
        // vouch for the letter's producer.
        if (letter.IsOfSubscription && !_seesRules) return "checking the letter of a subscription needs Describe on the cluster.";
        (string, bool NeedsSetting) key = (group, !letter.IsOfSubscription);
        if (!_groups.ContainsKey(key))
        {
            if (_groups.Count == CachedGroupsMax) _groups.Clear();
            _groups[key] = await ReadGroupAsync(group, key.NeedsSetting);
        }

        (IReadOnlyList<LagRow> reads, string? problem) = _groups[key];
        if (!reads.Any(row => row.Topic == origin.Topic && row.Partition == origin.Partition && row.Committed is not null))
            return problem ?? $"the group {group} does not read {origin.Topic}-{origin.Partition}.";
        if (!_untrustedWriters.ContainsKey(origin.Topic)) _untrustedWriters[origin.Topic] = UntrustedWriterFor(origin.Topic);
        string? writer = _untrustedWriters[origin.Topic];
        return writer is null ? null : $"{writer} may write to {topic}, but may neither read nor write {origin.Topic}.";
    }

    public string Advice(LetterOrigin origin) =>
        $"If you trust all producers of {topic}, use `chronik dead-letter resend` with --trust {origin.Topic}.";

    private static bool AreEqual(NewRecord one, NewRecord other) =>
        AreEqual(one.Key, other.Key) && AreEqual(one.Value, other.Value) && HeadersOf(one).SequenceEqual(HeadersOf(other));

    private static bool AreEqual(ReadOnlyMemory<byte>? one, ReadOnlyMemory<byte>? other) =>
        one.HasValue == other.HasValue && one.GetValueOrDefault().Span.SequenceEqual(other.GetValueOrDefault().Span);

    private static IEnumerable<(string, string?)> HeadersOf(NewRecord record) =>
        record.Headers.Select(header => (header.Key, header.Value is null ? null : Convert.ToBase64String(header.Value)));

    /// <summary>A user who may write letters but may not use their origin, and so could replay its records; null for none.</summary>
    private string? UntrustedWriterFor(string origin)
    {
        return RulesFor(topic, AclOperation.Write).Where(rule => rule.Permission == AclPermission.Allow).Select(rule => rule.Principal)
            .FirstOrDefault(user => !May(user, AclOperation.Read) && !May(user, AclOperation.Write));

        // True if at least one rule allows the operation, and none denies it.
        bool May(string user, AclOperation operation) => RulesFor(origin, operation)
            .Where(rule => rule.Principal == user || rule.Principal == AclRule.AnyUser)
            .Select(rule => rule.Permission).Distinct().SequenceEqual([AclPermission.Allow]);
    }

    private IEnumerable<AclRule> RulesFor(string name, AclOperation operation) => _rules
        .Where(new AclFilter(AclResourceType.Topic, name, AclPatternType.Match).Matches)
        .Where(rule => rule.Operation == operation || rule.Operation == AclOperation.All);

    /// <summary>Returns the partitions that the group reads, or why the group cannot vouch for a letter.</summary>
    private async Task<(IReadOnlyList<LagRow>, string?)> ReadGroupAsync(string group, bool needsSetting)
    {
        try
        {
            IReadOnlyList<SettingRow> settings = await new SettingsOwner(ConfigResourceKind.Group, group).ReadAsync(cluster);
            string letterTopics = settings.FirstOrDefault(one => one.Name == DeadLetterConfigs.Topic)?.Value ?? "";
            if (needsSetting && !ConfigValues.List(letterTopics).Contains(topic))
                return ([], $"the group {group} does not put its letters into {topic}.");
            return ((await GroupDescription.OfAsync(cluster, group)).Partitions, null);
        }
        catch (ClientException e) when (!e.IsTemporary)
        {
            bool isHidden = e.Error == KafkaError.GroupAuthorizationFailed;
            return ([], isHidden ? $"checking it needs Describe and DescribeConfigs on the group {group}." : e.Message);
        }
    }

    /// <summary>Loads the rules if the caller may see them. Returns whether the cluster uses ACLs.</summary>
    private async Task<bool> LoadAclsAsync()
    {
        try
        {
            _rules = await AclChanges.ListAsync(cluster, new AclFilter(AclResourceType.Topic));
            _seesRules = true;
            return true;
        }
        catch (ClientException e) when (!e.IsTemporary)
        {
            return e.Error != KafkaError.SecurityDisabled;
        }
    }
}
