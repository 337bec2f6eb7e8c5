using System.Text.Json.Serialization;
using Chronik.Protocol.Messages;

namespace Chronik.Clients;

/// <param name="Value">Null if the broker keeps the value secret.</param>
/// <param name="Source">Where the value comes from: topic, broker or default.</param>
/// <param name="Meaning">The broker's explanation; null unless it was asked for.</param>
internal sealed record SettingRow(
    string Name, string? Value, string Source,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Meaning = null);

/// <summary>Reads and changes the settings of a topic.</summary>
internal static class TopicSettings
{
    private const short DescribeVersion = 3;
    private const short AlterVersion = 0;
    private const sbyte TopicResource = 2;
    private const sbyte Set = 0;
    private const sbyte Unset = 1;
    private const sbyte FromTopic = 1;
    private const sbyte FromDefault = 5;

    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task<IReadOnlyList<SettingRow>> ReadAsync(KafkaCluster cluster, string topic, bool explains = false)
    {
        DescribeConfigsResponse answer = await cluster.AskAnyAsync(new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = TopicResource, ResourceName = topic, ConfigurationKeys = null }],
            IncludeDocumentation = explains,
        }, DescribeVersion);
        Refusal.Require(topic, answer.Results[0].ErrorCode, answer.Results[0].ErrorMessage);
        return
        [
            .. answer.Results[0].Configs.OrderBy(one => one.Name, StringComparer.Ordinal).Select(one => new SettingRow(
                one.Name, one.IsSensitive ? null : one.Value, SourceOf(one.ConfigSource), explains ? one.Documentation : null)),
        ];
    }

    /// <param name="changes">The new values. Null gives a setting its default.</param>
    /// <param name="isDry">True to let the broker only check the changes.</param>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task AlterAsync(
        KafkaCluster cluster, string topic, IEnumerable<(string Name, string? Value)> changes, bool isDry = false)
    {
        IncrementalAlterConfigsRequest request = new()
        {
            Resources = [new() { ResourceType = TopicResource, ResourceName = topic }],
            ValidateOnly = isDry,
        };
        foreach ((string name, string? value) in changes)
            request.Resources[0].Configs.Add(new() { Name = name, ConfigOperation = value is null ? Unset : Set, Value = value });
        IncrementalAlterConfigsResponse answer = await (await cluster.AnyAsync()).AskAsync(request, AlterVersion);
        Refusal.Require(topic, answer.Responses[0].ErrorCode, answer.Responses[0].ErrorMessage);
    }

    private static string SourceOf(sbyte source) => source switch
    {
        FromTopic => "topic",
        FromDefault => "default",
        _ => "broker",
    };
}
