using Chronik.Metadata;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>A rule of the source that is not copied, because it could shut out the clients of topics that are in use here.</summary>
/// <param name="InUse">The ordinary topics here that it covers.</param>
/// <param name="New">The new topics that it covers. They would lose its protection.</param>
internal sealed record ClosingRule(AclRule Rule, IReadOnlyList<string> InUse, IReadOnlyList<string> New)
{
    public string Note => $"an ACL is not copied, because it could stop the clients of {Words.FirstFew(InUse)} here: {Rule}";

    public string WhyRefused =>
        $"it needs an ACL that could stop the producers of {Words.FirstFew(InUse)} here: {Rule}. "
        + "At the source, replace it with rules for single topics. If it should apply here, too, create it here.";

    /// <param name="missing">The source's rules that this cluster lacks.</param>
    /// <param name="unprotected">The topics here that are open to everyone until their first rule.</param>
    public static async Task<IReadOnlyList<ClosingRule>> FindAsync(
        ImportClusters clusters, IEnumerable<AclRule> missing, HashSet<string> here, HashSet<string> unprotected, HashSet<string> newTopics)
    {
        ClosingRule[] suspects =
        [
            .. from rule in missing
               let closed = AclImport.Covered(rule, ShutsOut(rule, AclOperation.Read) ? here : unprotected)
               where closed.Count > 0
               select new ClosingRule(rule, closed, AclImport.Covered(rule, newTopics)),
        ];
        if (suspects.Length == 0) return [];
        Dictionary<string, DescribedTopic> copies =
            await clusters.DescribeCopiesAsync([.. suspects.SelectMany(one => one.InUse).Distinct()]);
        MetadataResponse source = await clusters.Source.MetadataAsync(null);
        HashSet<string> moved =
            [.. source.Topics.Select(one => one.Name!), .. copies.Where(one => one.Value.ImportedEnds.Length > 0).Select(one => one.Key)];
        IEnumerable<ClosingRule> narrowed = suspects.Select(one => one with { InUse = [.. one.InUse.Where(topic => Harms(one, topic))] });
        return [.. narrowed.Where(one => one.InUse.Count > 0)];

        bool Harms(ClosingRule suspect, string topic)
        {
            if (copies.GetValueOrDefault(topic)?.ImportSource is not null) return false;
            if (suspect.New.Count == 0) return true;

            // Only the producers of a finished topic are a reason to refuse a new one.
            return moved.Contains(topic) && (unprotected.Contains(topic) || ShutsOut(suspect.Rule, AclOperation.Write));
        }
    }

    /// <summary>True if the rule denies what producers need, or one more operation.</summary>
    private static bool ShutsOut(AclRule rule, AclOperation more) => rule.Permission == AclPermission.Deny
        && (rule.Operation == more || rule.Operation is AclOperation.All or AclOperation.Write or AclOperation.Describe);
}
