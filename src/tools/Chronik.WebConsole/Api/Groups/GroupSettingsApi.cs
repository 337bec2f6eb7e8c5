using Chronik.Client;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>Shows and changes the settings of a group. As on a Kafka port, the group need not exist yet.</summary>
internal static class GroupSettingsApi
{
    public static Task<IReadOnlyList<SettingRow>> ReadAsync(ApiCall call) =>
        OwnerOf(call, AclOperation.DescribeConfigs).ReadAsync(call.Cluster, explains: true);

    public static async Task<Change> AlterAsync(ApiCall call, Dictionary<string, string?> request)
    {
        SettingsOwner group = OwnerOf(call, AclOperation.AlterConfigs);
        if (request.Count == 0) throw ApiException.BadRequest("name a setting, such as {\"share.retry.backoff.ms\": \"10s\"}");
        Dictionary<string, string?> before = (await group.ReadAsync(call.Cluster)).ToDictionary(one => one.Name, one => one.Value);
        (string Name, string? Value)[] changes =
            [.. request.Select(one => (one.Key, one.Value is null ? null : Amounts.ToBrokerValue(one.Key, one.Value)))];
        await group.AlterAsync(call.Cluster, changes, call.IsDry);
        IEnumerable<string> steps = changes.Select(one =>
            $"{one.Name} from {Shown(before.GetValueOrDefault(one.Name))} to {Shown(one.Value ?? "its default")}");
        List<string> command = ["group", "config", group.Name];
        foreach ((string name, string? value) in changes) command.AddRange(value is null ? ["--reset", name] : [$"{name}={value}"]);
        return new Change($"In the group {group.Name}, change {string.Join(", and ", steps)}.", call.Command(command))
        {
            Warnings = [.. changes.Select(one => WarningOf(call, one.Name, one.Value)).OfType<string>()],
        };

        static string Shown(string? value) => string.IsNullOrEmpty(value) ? "nothing" : value;
    }

    private static SettingsOwner OwnerOf(ApiCall call, AclOperation needed) =>
        new(ConfigResourceKind.Group, GroupsApi.RequireGroup(call, needed));

    private static string? WarningOf(ApiCall call, string name, string? value) => (name, value) switch
    {
        (DeadLetterConfigs.Topic, null or "") => "The group will drop its failed records, also those that wait for their letter now.",
        (DeadLetterConfigs.Topic, { } topics) when ConfigValues.List(topics)
            .FirstOrDefault(one => call.Caller.SeesTopic(one) && !call.Metadata.Topics.ContainsKey(one)) is { } topic =>
            $"{topic} does not exist yet. Failed records wait until you create it with {DeadLetterConfigs.Consent}=true.",
        (DeadLetterConfigs.Copies, "true") => "Everyone who may read the dead-letter topic will see the failed records.",
        (GroupConfigs.ShareReset, _) => "This affects only partitions in which the group has not begun. To move it, reset its offsets.",
        (GroupConfigs.ShareOrdering, not GroupConfigs.ByKey) => "Records of one key may then run side by side, and finish in any order.",
        _ => null,
    };
}
