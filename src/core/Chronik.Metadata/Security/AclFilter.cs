namespace Chronik.Metadata;

/// <summary>Selects ACLs, as DescribeAcls and DeleteAcls ask for them. A null matches everything.</summary>
/// <param name="ResourceType">A type, or <see cref="AclResourceType.Any"/>.</param>
/// <param name="ResourceName">The name in the rule; with <see cref="AclPatternType.Match"/> the name of a resource.</param>
/// <param name="PatternType">A pattern type, or <see cref="AclPatternType.Any"/>, or <see cref="AclPatternType.Match"/>.</param>
/// <param name="Principal">The principal in the rule.</param>
/// <param name="Host">The host in the rule.</param>
/// <param name="Operation">An operation, or <see cref="AclOperation.Any"/>.</param>
/// <param name="Permission">A permission, or <see cref="AclPermission.Any"/>.</param>
internal sealed record AclFilter(
    AclResourceType ResourceType = AclResourceType.Any,
    string? ResourceName = null,
    AclPatternType PatternType = AclPatternType.Any,
    string? Principal = null,
    string? Host = null,
    AclOperation Operation = AclOperation.Any,
    AclPermission Permission = AclPermission.Any)
{
    /// <summary>Why the filter is refused with INVALID_REQUEST, in Kafka's words; null when it is valid.</summary>
    public string? Refusal
    {
        get
        {
            if (!IsKnown(ResourceType, AclResourceType.Unknown) || !IsKnown(PatternType, AclPatternType.Unknown))
                return "Unknown patternFilter.";
            return IsKnown(Operation, AclOperation.Unknown) && IsKnown(Permission, AclPermission.Unknown) ? null : "Unknown entryFilter.";
        }
    }

    /// <summary>Whether the filter selects a rule.</summary>
    public bool Matches(AclRule rule) =>
        (ResourceType == AclResourceType.Any || ResourceType == rule.ResourceType)
        && (Principal is null || Principal == rule.Principal)
        && (Host is null || Host == rule.Host)
        && (Operation == AclOperation.Any || Operation == rule.Operation)
        && (Permission == AclPermission.Any || Permission == rule.Permission)
        && MatchesPattern(rule);

    private bool MatchesPattern(AclRule rule)
    {
        if (PatternType != AclPatternType.Match)
        {
            return (PatternType == AclPatternType.Any || PatternType == rule.PatternType)
                && (ResourceName is null || ResourceName == rule.ResourceName);
        }

        if (ResourceName is null) return true;
        return rule.PatternType == AclPatternType.Prefixed
            ? ResourceName.StartsWith(rule.ResourceName, StringComparison.Ordinal)
            : rule.ResourceName == ResourceName || rule.ResourceName == AclRule.AnyName;
    }

    private static bool IsKnown<T>(T value, T unknown)
        where T : struct, Enum => Enum.IsDefined(value) && !value.Equals(unknown);
}
