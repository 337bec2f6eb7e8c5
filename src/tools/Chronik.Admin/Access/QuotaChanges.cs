using System.Globalization;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>One limit of the clients that an entity selects.</summary>
internal sealed record QuotaLimit(QuotaEntity Entity, string Key, double Value);

/// <summary>Lists, sets and deletes quotas.</summary>
internal static class QuotaChanges
{
    public static readonly IReadOnlyList<string> Keys =
    [
        QuotaKeys.ProducerByteRate, QuotaKeys.ConsumerByteRate, QuotaKeys.RequestPercentage, QuotaKeys.ControllerMutationRate,
        QuotaKeys.ConnectionCreationRate,
    ];

    private const short Version = 0;

    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task<IReadOnlyList<QuotaLimit>> ListAsync(KafkaCluster cluster)
    {
        DescribeClientQuotasResponse answer = await cluster.AskAnyAsync(new DescribeClientQuotasRequest(), Version);
        AccessRefusal.ThrowIfError("quotas", answer.ErrorCode, answer.ErrorMessage, AclOperation.DescribeConfigs);
        return
        [
            .. (answer.Entries ?? []).SelectMany(entry => entry.Values.Select(one => new QuotaLimit(EntityOf(entry), one.Key, one.Value)))
                .OrderBy(limit => limit.Entity).ThenBy(limit => limit.Key, StringComparer.Ordinal),
        ];
    }

    /// <param name="changes">The new values. Null deletes a limit.</param>
    /// <param name="isDry">True to let the broker only check the changes.</param>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task AlterAsync(KafkaCluster cluster, QuotaEntity entity, IEnumerable<QuotaChange> changes, bool isDry = false)
    {
        AlterClientQuotasRequest.EntryData entry = new();
        foreach (QuotaEntityPart part in entity.Parts) entry.Entity.Add(new() { EntityType = part.Type, EntityName = part.Name });
        foreach (QuotaChange change in changes)
            entry.Ops.Add(new() { Key = change.Key, Value = change.Value ?? 0, Remove = change.Value is null });
        AlterClientQuotasResponse answer =
            await (await cluster.AnyBrokerAsync())
                .AskAsync(new AlterClientQuotasRequest { Entries = [entry], ValidateOnly = isDry }, Version);
        AccessRefusal.ThrowIfError(
            entity.ToString(), answer.Entries[0].ErrorCode, answer.Entries[0].ErrorMessage, AclOperation.AlterConfigs);
    }

    /// <summary>Reads a limit as people write it. Byte rates may have a unit, such as 1MB.</summary>
    /// <param name="value">Null to delete the limit.</param>
    /// <exception cref="ClientException">The entity cannot have this key, or the value is no number above 0.</exception>
    public static QuotaChange Parse(QuotaEntity entity, string key, string? value)
    {
        if (!Keys.Contains(key))
        {
            string help = Nearest.Question(key, Keys) is { Length: > 0 } question ? question : $"; there are {string.Join(", ", Keys)}";
            throw Misuse($"there is no quota {key}{help}");
        }

        bool isForAddresses = key == QuotaKeys.ConnectionCreationRate;
        if (isForAddresses && entity.Address is null) throw Misuse($"{key} limits only IP addresses");
        if (!isForAddresses && entity.Address is not null) throw Misuse($"an IP address can have only {QuotaKeys.ConnectionCreationRate}");
        if (value is null) return new QuotaChange(key, null);
        bool isNumber =
            double.TryParse(Amounts.ToBrokerValue(key, value), NumberStyles.Float, CultureInfo.InvariantCulture, out double limit);
        if (isNumber && double.IsFinite(limit) && limit > 0) return new QuotaChange(key, limit);
        string example = key is QuotaKeys.ProducerByteRate or QuotaKeys.ConsumerByteRate ? "500kB, 1MB or 1MiB" : "50";
        throw Misuse($"{key}={value}: must be a number above 0, such as {example}");
    }

    private static ClientException Misuse(string message) => new(message) { IsMisuse = true };

    private static QuotaEntity EntityOf(DescribeClientQuotasResponse.EntryData entry)
    {
        return new QuotaEntity(NameOf("user"), NameOf("client-id"), NameOf("ip"));

        string? NameOf(string type) =>
            entry.Entity.Find(part => part.EntityType == type) is { } found ? found.EntityName ?? QuotaEntity.Default : null;
    }
}
