using Chronik.Admin;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary>Finds the rules that were probably meant to allow what a check has refused.</summary>
internal sealed class AclNearMisses(IReadOnlyList<AclRule> rules, Security.Client client)
{
    private const int NearMissesShown = 5;

    private static readonly Authorizer OnlyRules = new([]);

    /// <summary>The allow rules that would grant a need if one part were different. The most likely mistakes come first.</summary>
    public IEnumerable<AclRule> Of(AclNeed need)
    {
        AclRule[] allows = [.. rules.Where(rule => rule.Permission == AclPermission.Allow && rule.ResourceType == need.Type)];
        AclRule[] own = [.. allows.Where(IsOwn)];
        AclRule[] wrongResource =
            [.. own.Where(rule => Grants(rule with { ResourceName = AclRule.AnyName, PatternType = AclPatternType.Literal }))];
        string? similarName = Nearest.To(need.Name, wrongResource.Select(rule => rule.ResourceName));
        IEnumerable<AclRule> wrongHost = own.Where(rule => Grants(rule with { Host = AclRule.AnyName }));
        IEnumerable<AclRule> mistypedUser =
            allows.Where(rule => IsOfSimilarUser(rule) && Grants(rule with { Principal = AclRule.AnyUser }));
        IEnumerable<AclRule> mistypedResource = wrongResource.Where(rule => rule.ResourceName == similarName);
        IEnumerable<AclRule> wrongOperation = own.Where(rule => Grants(rule with { Operation = AclOperation.All }));
        return wrongHost.Concat(mistypedUser).Concat(mistypedResource).Concat(wrongOperation).Concat(wrongResource)
            .Distinct().Take(NearMissesShown);

        bool Grants(AclRule rule) => OnlyRules.Decide(AclTable.Empty.Add(rule), client, need.Operation, need.Type, need.Name).IsAllowed;
    }

    private bool IsOwn(AclRule rule) => rule.Principal == client.Principal.Text || rule.Principal == AclRule.AnyUser;

    private bool IsOfSimilarUser(AclRule rule) =>
        Nearest.To(client.Principal.Name.ToUpperInvariant(), [AclSets.NameOf(rule.Principal).ToUpperInvariant()]) is not null;
}
