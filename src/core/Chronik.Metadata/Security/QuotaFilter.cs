using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>How a part of a filter is compared; the values are Kafka's.</summary>
internal enum QuotaMatchType : byte
{
    /// <summary>The entity has this name.</summary>
    Exact = 0,

    /// <summary>The entity is the default.</summary>
    Default = 1,

    /// <summary>The entity has a part of this type.</summary>
    Specified = 2,
}

/// <summary>Selects quotas, as DescribeClientQuotas asks for them.</summary>
/// <param name="Parts">Everything that an entity has to have.</param>
/// <param name="IsStrict">Whether it may have nothing else.</param>
internal sealed record QuotaFilter(IReadOnlyList<QuotaFilterPart> Parts, bool IsStrict)
{
    /// <summary>Why the filter is refused, with Kafka's error and text; null when it is valid.</summary>
    public ItemResult? Refusal
    {
        get
        {
            HashSet<string> types = [];
            foreach (QuotaFilterPart part in Parts)
            {
                if (part.Type.Length == 0) return Invalid("Invalid empty entity type.");
                if (!types.Add(part.Type)) return Invalid($"Entity type {part.Type} cannot appear more than once in the filter.");
                if (part.Type is not (QuotaEntity.UserType or QuotaEntity.ClientIdType or QuotaEntity.AddressType))
                    return new ItemResult(KafkaError.UnsupportedVersion, $"Unsupported entity type {part.Type}");
                if (!Enum.IsDefined(part.Match)) return Invalid($"Unknown match type {(byte)part.Match}");
                if (part.Match == QuotaMatchType.Exact && part.Name is null)
                    return Invalid("Request specified MATCH_TYPE_EXACT, but set match string to null.");
                if (part.Match != QuotaMatchType.Exact && part.Name is not null)
                {
                    string match = part.Match == QuotaMatchType.Default ? "MATCH_TYPE_DEFAULT" : "MATCH_TYPE_SPECIFIED";
                    return Invalid($"Request specified {match}, but also specified a match string.");
                }
            }

            return types.Contains(QuotaEntity.AddressType) && types.Count > 1
                ? Invalid(
                    "Invalid entity filter component combination. "
                    + "IP filter component should not be used with user or clientId filter component.")
                : null;

            static ItemResult Invalid(string text) => new(KafkaError.InvalidRequest, text);
        }
    }

    /// <summary>Whether the filter selects the quotas of an entity.</summary>
    public bool Matches(QuotaEntity entity)
    {
        QuotaEntityPart[] parts = [.. entity.Parts];
        if (IsStrict && parts.Length != Parts.Count) return false;
        return Parts.All(wanted =>
            parts.Any(part => part.Type == wanted.Type && (wanted.Match == QuotaMatchType.Specified || part.Name == wanted.Name)));
    }
}

/// <summary>One part of a filter.</summary>
/// <param name="Type"><c>user</c>, <c>client-id</c> or <c>ip</c>.</param>
/// <param name="Match">How it is compared.</param>
/// <param name="Name">The name; only for an exact match.</param>
internal sealed record QuotaFilterPart(string Type, QuotaMatchType Match, string? Name = null);
