using System.Buffers;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Sets and removes quotas. Errors and texts are Kafka's.</summary>
internal static class QuotaCommands
{
    /// <summary>The characters of an address as text. The metadata cannot look up names, which Kafka would accept here.</summary>
    private static readonly SearchValues<char> AddressCharacters = SearchValues.Create("0123456789abcdefABCDEF.:");

    public static IEnumerable<ItemResult> Alter(Draft draft, AlterQuotas alter)
    {
        HashSet<QuotaEntity> seen = [];
        foreach (QuotaAlteration entry in alter.Entries)
        {
            string? reason = Parse(entry.Entity, out QuotaEntity entity);
            if (reason is null && !seen.Add(entity)) reason = $"Ignoring duplicate entity {entity}";
            reason ??= Refuse(entity, entry.Changes);
            if (reason is null)
                foreach (QuotaChange change in entry.Changes) Change(draft, entity, change);
            yield return new ItemResult(reason is null ? KafkaError.None : KafkaError.InvalidRequest, reason);
        }
    }

    private static void Change(Draft draft, QuotaEntity entity, QuotaChange change)
    {
        double? before = draft.Image.Security.LimitOf(entity, change.Key);
        if (before != change.Value) draft.Add(new QuotaChanged(entity, change.Key, change.Value));
    }

    private static string? Parse(IReadOnlyList<QuotaEntityPart> parts, out QuotaEntity entity)
    {
        entity = default;
        HashSet<string> types = [];
        foreach (QuotaEntityPart part in parts)
        {
            if (!types.Add(part.Type)) return $"Invalid client quota entity, duplicate entity entry {part.Type}";
            if (part.Name?.Length == 0) return $"Empty {part.Type} not supported";
            string name = part.Name ?? QuotaEntity.Default;
            switch (part.Type)
            {
                case QuotaEntity.UserType:
                    entity = entity with { User = name };
                    break;
                case QuotaEntity.ClientIdType:
                    entity = entity with { ClientId = name };
                    break;
                case QuotaEntity.AddressType:
                    entity = entity with { Address = name };
                    break;
                default:
                    return $"Unhandled client quota entity type: {part.Type}";
            }
        }

        if (types.Count == 0) return "Invalid empty client quota entity";
        if (entity.Address is null) return null;
        if (types.Count > 1) return "Invalid quota entity combination, IP entity should not be combined with User or ClientId";
        return entity.Address.AsSpan().ContainsAnyExcept(AddressCharacters) ? $"{entity.Address} is not a valid IP address." : null;
    }

    private static string? Refuse(QuotaEntity entity, IReadOnlyList<QuotaChange> changes)
    {
        HashSet<string> keys = [];
        foreach (QuotaChange change in changes)
        {
            if (!keys.Add(change.Key)) return $"Duplicate quota key {change.Key} not updating quota for this entity {entity}";
            if (change.Value is { } value && Refuse(entity, change.Key, value) is { } reason) return reason;
        }

        return null;
    }

    private static string? Refuse(QuotaEntity entity, string key, double value)
    {
        bool isKeyForAddress = key == QuotaKeys.ConnectionCreationRate;
        bool isKnown = isKeyForAddress
            || key is QuotaKeys.ProducerByteRate or QuotaKeys.ConsumerByteRate or QuotaKeys.RequestPercentage
                or QuotaKeys.ControllerMutationRate;
        bool isAddress = entity.Address is not null;
        if (!isKnown || isKeyForAddress != isAddress) return $"Invalid configuration key {key}";
        if (value <= 0 || double.IsNaN(value)) return $"Quota {key} must be greater than 0";
        if (key is QuotaKeys.RequestPercentage or QuotaKeys.ControllerMutationRate) return null;
        if (isKeyForAddress && value > int.MaxValue) return $"Proposed value for {key} is too large for an INT.";
        if (value > long.MaxValue) return $"Proposed value for {key} is too large for a LONG.";
        return Math.Abs(value - Math.Round(value)) > 1e-6 ? $"{key} cannot be a fractional value." : null;
    }
}
