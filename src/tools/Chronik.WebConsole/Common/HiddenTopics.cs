using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using Chronik.Admin;
using Chronik.Http;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>Replaces the names of topics that a caller may not describe, in reports about the cluster.</summary>
/// <remarks>
/// Rows stay, because commands and scripts count them to learn whether work has ended. Other nodes send their problems as finished
/// sentences, so each word of a sentence is looked up among the topics.
/// </remarks>
/// <param name="exists">Whether the cluster has a topic of this name.</param>
/// <param name="sees">Whether the caller may see a topic; null if it sees all.</param>
internal sealed partial class HiddenTopics(Func<string, bool> exists, Func<string, bool>? sees)
{
    public const string Placeholder = "(hidden)";

    /// <summary>A caller with Alter on the cluster sees all: its commands follow topics by name, and it can change its own ACLs.</summary>
    public static HiddenTopics From(HttpCaller caller, MetadataImage image)
    {
        bool seesAll = caller.May(AclOperation.Alter, AclResourceType.Cluster, AclRule.ClusterName);
        return new HiddenTopics(image.Topics.ContainsKey, seesAll ? null : caller.SeesTopic);
    }

    /// <summary>The names of internal topics are the same in all clusters, so they are no secret.</summary>
    public bool Contains(string topic) => sees is not null && !TopicNames.IsInternal(topic) && !sees(topic);

    public string Mask(string text) => sees is null ? text : Word().Replace(text, word => MaskWord(word.Value));

    public Problem Mask(Problem problem) => problem with
    {
        Subject = Mask(problem.Subject),
        What = Mask(problem.What),
        More = problem.More is { } more ? Mask(more) : null,
        Advice = problem.Advice is { } advice ? Mask(advice) : null,
    };

    public byte[] ToJson<T>(T report, JsonTypeInfo<T> type) => sees is null
        ? JsonSerializer.SerializeToUtf8Bytes(report, type)
        : Encoding.UTF8.GetBytes(MaskNode("", JsonSerializer.SerializeToNode(report, type))!.ToJsonString());

    private static string TopicOf(string partition) => PartitionNumber().Replace(partition, "");

    [GeneratedRegex("[A-Za-z0-9._-]+")]
    private static partial Regex Word();

    [GeneratedRegex("-[0-9]+$")]
    private static partial Regex PartitionNumber();

    private JsonNode? MaskNode(string name, JsonNode? node) => node switch
    {
        JsonObject members => new JsonObject(members.Select(one => KeyValuePair.Create(one.Key, MaskNode(one.Key, one.Value)))),
        JsonArray items => new JsonArray(items.Select(item => MaskNode(name, item)).ToArray()),
        JsonValue text when text.GetValueKind() == JsonValueKind.String => JsonValue.Create(MaskMember(name, text.GetValue<string>())),
        _ => node?.DeepClone(),
    };

    /// <summary>Any other text without a space is a state, an id or an address. Programs read those, so they stay.</summary>
    private string MaskMember(string name, string text) => name switch
    {
        "topic" or "uncopied" => MaskStart(text, text),
        "partition" or "running" or "last" or "stayingNames" => MaskStart(text, TopicOf(text)),
        _ => text.Contains(' ', StringComparison.Ordinal) ? Mask(text) : text,
    };

    /// <summary>A word may be a topic or a partition, and may end its sentence.</summary>
    private string MaskWord(string word)
    {
        string bare = word.TrimEnd('.');
        string[] readings = [word, bare, TopicOf(bare)];
        return readings.FirstOrDefault(exists) is { } topic ? MaskStart(word, topic) : word;
    }

    private string MaskStart(string text, string topic) => Contains(topic) ? Placeholder + text[topic.Length..] : text;
}
