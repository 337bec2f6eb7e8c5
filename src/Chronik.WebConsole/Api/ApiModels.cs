using System.Text.Json;
using System.Text.Json.Serialization;
using Chronik.Broker.Partitions;
using Chronik.Clients;

namespace Chronik.WebConsole;

/// <summary>The answer to a change, or to its dry run.</summary>
/// <param name="Summary">What the change does.</param>
/// <param name="Command">The command that does the same.</param>
internal sealed record Change(string Summary, string Command)
{
    /// <summary>False after a dry run.</summary>
    public bool IsDone { get; init; }

    /// <summary>Consequences that the user may not expect.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>For a reset: the old and the new offset of each partition.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ResetRow>? Offsets { get; init; }

    /// <summary>For a written record: where it is.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RecordPlace? Record { get; init; }
}

internal sealed record RecordPlace(int Partition, long Offset);

/// <param name="User">The caller's name in rules, such as User:alice.</param>
/// <param name="Node">The node that answers.</param>
/// <param name="Kafka">Where Kafka clients reach that node.</param>
/// <param name="May">The caller's permissions on the cluster.</param>
/// <param name="MayCreateTopics">Whether the caller may create at least some topics.</param>
/// <param name="Refusal">Why the caller gets no topics, records and changes; null if it does.</param>
internal sealed record SessionAnswer(
    string User, int Node, string? Kafka, IReadOnlyList<string> May, bool MayCreateTopics, string? Refusal);

/// <param name="Replicas">The replicas of the first partition.</param>
/// <param name="Records">The offsets between the starts and the ends of the partitions; null if a leader did not answer.</param>
/// <param name="Bytes">The size of one replica of each partition; null if unknown, or without Describe on the cluster.</param>
/// <param name="Trouble">The worst problem of a partition.</param>
/// <param name="Troubled">How many partitions have that problem.</param>
internal sealed record TopicSummary(
    string Name, int Partitions, int Replicas, long? Records, long? Bytes, PartitionProblem Trouble, int Troubled, bool IsInternal);

/// <param name="Total">How many topics there are on all pages.</param>
/// <param name="Hidden">How many internal topics were left out.</param>
internal sealed record TopicPage(int Total, int Offset, IReadOnlyList<TopicSummary> Rows, int Hidden);

/// <param name="May">The caller's permissions on the topic.</param>
internal sealed record TopicAnswer(TopicSummary Topic, IReadOnlyList<string> May);

/// <param name="Partitions">Null for the broker's default.</param>
/// <param name="Replicas">Null for the broker's default.</param>
internal sealed record TopicCreation(
    string Name, int? Partitions = null, short? Replicas = null, Dictionary<string, string?>? Settings = null);

/// <param name="Count">The new number of partitions.</param>
internal sealed record TopicGrowth(int Count);

/// <param name="To">A position, as <c>chronik group reset --to</c> takes it.</param>
/// <param name="Topic">Null for all topics in which the group has offsets.</param>
/// <param name="Partition">Null for all partitions.</param>
internal sealed record OffsetReset(string To, string? Topic = null, int? Partition = null);

/// <param name="Lag">Null if unknown, or if the group reads nothing.</param>
/// <param name="Topics">The topics that the group reads.</param>
/// <param name="MemberCount">How many members there are. The list may have fewer.</param>
/// <param name="Members">Those that wait or have no partition come first.</param>
/// <param name="Total">How many partitions there are on all pages.</param>
/// <param name="Rows">The partitions of this page.</param>
/// <param name="History">The lag since this user first asked this node about the group.</param>
/// <param name="May">The caller's permissions on the group.</param>
internal sealed record GroupAnswer(
    string Id, string Kind, string State, long? Lag, IReadOnlyList<string> Topics, IReadOnlyList<Finding> Findings, int MemberCount,
    IReadOnlyList<MemberSummary> Members, int Total, int Offset, IReadOnlyList<LagRow> Rows, IReadOnlyList<LagSample> History,
    IReadOnlyList<string> May);

/// <param name="Reads">Its partitions in short, such as "orders 0–2, 5"; empty if it has none.</param>
/// <param name="Lag">The lag of these partitions; null if unknown.</param>
/// <param name="WaitsFor">During a rebalance: the members that it waits for.</param>
internal sealed record MemberSummary(string Id, string Client, string Host, string Reads, long? Lag, IReadOnlyList<string> WaitsFor);

/// <summary>A fact about a group that explains its lag.</summary>
/// <param name="Level">good, note or warn.</param>
/// <param name="Advice">What to do; null if nothing.</param>
internal sealed record Finding(string Level, string Text, string? Advice = null);

/// <param name="Time">In milliseconds since 1970.</param>
/// <param name="Lag">Null if it was unknown.</param>
/// <param name="End">The sum of the ends of the group's partitions; null if it was unknown.</param>
internal sealed record LagSample(long Time, long? Lag, long? End);

/// <summary>The ACLs and the users. The type's name is part of the OpenAPI document.</summary>
/// <param name="Mode">The value of chronik.kafka.acls.</param>
/// <param name="SuperUsers">Null without DescribeConfigs on the cluster.</param>
/// <param name="UserCount">How many users with a password match the filter. The list may have fewer.</param>
/// <param name="Total">How many rules there are on all pages.</param>
internal sealed record RightsPage(
    string Mode, IReadOnlyList<string>? SuperUsers, int UserCount, IReadOnlyList<string> Users, int Total, int Offset,
    IReadOnlyList<RuleRow> Rows);

/// <summary>A rule of the access control list, in the words of Kafka's tools.</summary>
internal sealed record RuleRow(
    string Principal, string Permission, string Operation, string Type, string Pattern, string Name, string Host);

internal sealed record QuotaPage(int Total, int Offset, IReadOnlyList<QuotaRow> Rows);

/// <summary>The limits of a user, a client id or an address. An empty name stands for all without a quota of their own.</summary>
internal sealed record QuotaRow(string? User, string? ClientId, string? Address, IReadOnlyDictionary<string, double> Limits);

/// <summary>The JSON of the API. A body with an unknown field is refused.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UseStringEnumConverter = true, RespectRequiredConstructorParameters = true,
    RespectNullableAnnotations = true, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Change))]
[JsonSerializable(typeof(SessionAnswer))]
[JsonSerializable(typeof(IReadOnlyList<NodeRow>))]
[JsonSerializable(typeof(TopicPage))]
[JsonSerializable(typeof(TopicAnswer))]
[JsonSerializable(typeof(TopicCreation))]
[JsonSerializable(typeof(TopicGrowth))]
[JsonSerializable(typeof(IReadOnlyList<SettingRow>))]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(SearchRange))]
[JsonSerializable(typeof(SearchLine))]
[JsonSerializable(typeof(OffsetReset))]
[JsonSerializable(typeof(GroupAnswer))]
[JsonSerializable(typeof(RightsPage))]
[JsonSerializable(typeof(QuotaPage))]
[JsonSerializable(typeof(IReadOnlyList<EntranceRow>))]
internal sealed partial class ApiJson : JsonSerializerContext;
