using System.Globalization;
using System.Text.Json;
using Chronik.Admin;
using Chronik.Gateway.Access;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>Sets and deletes quotas with the requests of a Kafka client, and says what each change does.</summary>
internal static class QuotaChangesApi
{
    public static async Task<Change> AlterAsync(ApiCall call, QuotaRequest request)
    {
        call.Require(AclOperation.AlterConfigs, AclResource.Cluster);
        QuotaEntity entity = EntityOf(call, request);
        if (request.Limits.Count == 0) throw ApiException.BadRequest("name a limit, such as {\"producer_byte_rate\": \"1MB\"}");
        QuotaChange[] changes = [.. request.Limits.Select(one => QuotaChanges.Parse(entity, one.Key, TextOf(one.Value)))];
        SecurityImage before = call.Metadata.Security;
        await QuotaChanges.AlterAsync(call.Cluster, entity, changes, call.IsDry);
        IEnumerable<string> steps =
            changes.Select(one => $"{one.Key} from {InWords(one.Key, before.LimitOf(entity, one.Key))} to {InWords(one.Key, one.Value)}");
        return new Change($"For {NameOf(entity)}, change {string.Join(", and ", steps)}.", CommandOf(call, entity, changes))
        {
            Warnings = changes.Any(one => one.Value is not null) ? [.. WarningsOfSetting(call, entity)] : [],
        };
    }

    private static QuotaEntity EntityOf(ApiCall call, QuotaRequest request)
    {
        QuotaEntity entity = new(request.User, request.ClientId, request.Address);
        if (entity == default) throw ApiException.BadRequest("name a user, a clientId or an address. An empty name stands for the default");

        // Kafka's tools may have stored any name, and such a quota must not become impossible to change.
        if (call.Metadata.Security.Quotas.ContainsKey(entity)) return entity;
        return new QuotaEntity(
            string.IsNullOrEmpty(entity.User) ? entity.User : AccessInput.RequireValidName("user", AclSets.NameOf(entity.User)),
            string.IsNullOrEmpty(entity.ClientId) ? entity.ClientId : AccessInput.RequireValidName("clientId", entity.ClientId),
            string.IsNullOrEmpty(entity.Address) ? entity.Address : AccessInput.Address(entity.Address));
    }

    private static string? TextOf(JsonElement limit) => limit.ValueKind == JsonValueKind.Null ? null : limit.ToString();

    private static string InWords(string key, double? limit) => limit switch
    {
        null => "none",
        { } rate when key.EndsWith("byte_rate", StringComparison.Ordinal) => $"{Words.Size(rate)}/s",
        { } number => number.ToString(CultureInfo.InvariantCulture),
    };

    private static IEnumerable<(string Kind, string Name)> PartsOf(QuotaEntity entity)
    {
        if (entity.User is { } user) yield return ("user", user);
        if (entity.ClientId is { } client) yield return ("client", client);
        if (entity.Address is { } address) yield return ("ip", address);
    }

    private static string NameOf(QuotaEntity entity) => string.Join(" with ", PartsOf(entity).Select(
        part => part.Name == QuotaEntity.Default ? $"each other {part.Kind}" : $"{part.Kind} {part.Name}"));

    private static string CommandOf(ApiCall call, QuotaEntity entity, QuotaChange[] changes)
    {
        string[] who =
        [
            .. PartsOf(entity).SelectMany(
                part => part.Name == QuotaEntity.Default ? [$"--default-{part.Kind}"] : new[] { $"--{part.Kind}", part.Name }),
        ];
        string[] set =
            [.. changes.Where(one => one.Value is not null).Select(one => FormattableString.Invariant($"{one.Key}={one.Value}"))];
        string[] deleted = [.. changes.Where(one => one.Value is null).Select(one => one.Key)];
        List<string> commands = [];
        if (set.Length > 0) commands.Add(call.Command(["quota", "set", .. who, .. set]));
        if (deleted.Length > 0) commands.Add(call.Command(["quota", "delete", .. who, .. deleted]));
        return string.Join(" && ", commands);
    }

    private static IEnumerable<string> WarningsOfSetting(ApiCall call, QuotaEntity entity)
    {
        if (entity.User is { Length: > 0 } user && AccessFacts.UnknownUserWarning(call, user) is { } unknown) yield return unknown;
        bool isForCaller = entity.User is null or QuotaEntity.Default || entity.User == call.Caller.Client.Principal.Name;
        if (isForCaller && entity is { Address: null, ClientId: null or QuotaEntity.Default or ConsoleConnector.ClientId })
            yield return "This quota may also slow down your own work in the console.";
        if (call.Metadata.Brokers.Count > 1)
            yield return "Each node counts for itself, so a client that uses several nodes gets the quota on each of them.";
    }
}
