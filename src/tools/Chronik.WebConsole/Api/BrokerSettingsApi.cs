using Chronik.Client;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>Shows and changes the settings of one broker, or those that all share. Brokers never send the value of a secret.</summary>
internal static class BrokerSettingsApi
{
    private static readonly string[] DeletingSettings = ["log.cleanup.policy", "log.retention.ms", "log.retention.bytes"];

    public static async Task<IReadOnlyList<SettingRow>> ReadAsync(ApiCall call)
    {
        call.Require(AclOperation.DescribeConfigs, AclResource.Cluster);
        int? node = NodeOf(call);

        // Kafka's resource for all brokers lists only the settings that were changed. So the full list comes from this node.
        SettingsOwner asked = SettingsOwner.OfBroker(node ?? call.Api.Node.Id.Value);
        IReadOnlyList<SettingRow> rows = await asked.ReadAsync(call.Cluster, explains: true);
        return node is null ? [.. rows.Where(row => !row.IsReadOnly).Select(row => AsSharedSetting(call, row))] : rows;
    }

    public static async Task<Change> AlterAsync(ApiCall call, Dictionary<string, string?> request)
    {
        call.Require(AclOperation.AlterConfigs, AclResource.Cluster);
        int? node = NodeOf(call);
        if (request.Count == 0) throw ApiException.BadRequest("name a setting, such as {\"log.retention.ms\": \"7d\"}");
        if (request.Keys.FirstOrDefault(name => BrokerConfigs.Find(name) is { IsDynamic: false }) is { } fixedName)
            throw ApiException.BadRequest($"{fixedName} needs a restart: set chronik.broker.{fixedName} in the node's configuration.");
        Dictionary<string, string?> before = (await ReadAsync(call)).ToDictionary(one => one.Name, one => one.Value);
        (string Name, string? Value)[] changes =
            [.. request.Select(one => (one.Key, one.Value is null ? null : Amounts.ToBrokerValue(one.Key, one.Value)))];
        await SettingsOwner.OfBroker(node).AlterAsync(call.Cluster, changes, call.IsDry);
        string owner = node is null ? "all nodes" : $"node {node}";
        string steps = string.Join(", and ", changes.Select(
            one => $"{one.Name} from {before.GetValueOrDefault(one.Name) ?? "nothing"} to {one.Value ?? "its default"}"));
        if (!call.IsDry) call.Audit($"changed the settings of {owner}: {steps}");
        List<string> command = node is null ? ["cluster", "config"] : ["cluster", "config", "--broker", $"{node}"];
        foreach ((string name, string? value) in request) command.AddRange(value is null ? ["--reset", name] : [$"{name}={value}"]);
        return new Change($"On {owner}, change {steps}.", call.Command(command)) { Warnings = [.. WarningsOf(call, node, request.Keys)] };
    }

    private static int? NodeOf(ApiCall call)
    {
        // An empty value must not turn the change of one node into a change of all.
        if (!call.Context.Request.Query.ContainsKey("node")) return null;
        int id = call.Number("node") ?? throw ApiException.BadRequest("node is empty: name an id, or leave it out for all nodes");
        return call.Metadata.Brokers.ContainsKey(new NodeId(id))
            ? id
            : throw new ApiException(StatusCodes.Status404NotFound, $"No node has the id {id}.", KafkaError.BrokerIdNotRegistered);
    }

    /// <summary>
    /// Turns a row of this node into the row of a node that does not override the setting. The value is always looked up again, because a
    /// duration may be set under another key, in hours.
    /// </summary>
    private static SettingRow AsSharedSetting(ApiCall call, SettingRow row)
    {
        string value = BrokerConfigs.Value(call.Metadata, NodeId.None, call.Api.Node.Settings, row.Name);
        if (row.Source != "broker") return row with { Value = value };
        if (IsSet(call, ConfigResource.AllBrokers, row.Name)) return row with { Value = value, Source = "cluster" };
        return row with { Value = value, Source = call.Api.Node.Settings.Find(row.Name) is null ? "default" : "file" };
    }

    private static bool IsSet(ApiCall call, ConfigResource owner, string name) =>
        call.Metadata.BrokerConfigs.GetValueOrDefault(owner.Name)?.ContainsKey(name) == true;

    private static IEnumerable<string> WarningsOf(ApiCall call, int? node, IReadOnlyCollection<string> names)
    {
        if (names.Intersect(DeletingSettings).Any())
            yield return "In all topics without their own value, brokers soon delete the records that the new value no longer keeps.";
        if (node is not null) yield break;
        NodeId[] overriding =
            [.. call.Metadata.Brokers.Keys.Where(id => names.Any(name => IsSet(call, ConfigResource.OfBroker(id), name)))];
        if (overriding.Length > 0)
            yield return $"Nodes with their own value keep it: {Words.FirstFew(overriding.Select(id => $"node {id}"))}.";
    }
}
