using System.Text.Json;
using System.Text.Json.Serialization;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.WebConsole;

/// <summary>The answer to a change, or to its dry run.</summary>
/// <param name="Summary">What the change does.</param>
/// <param name="Command">The command that does the same; empty if there is none.</param>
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

/// <summary>The JSON of the API. A body with an unknown field is refused.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UseStringEnumConverter = true, RespectRequiredConstructorParameters = true,
    RespectNullableAnnotations = true, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Change))]
[JsonSerializable(typeof(SessionAnswer))]
[JsonSerializable(typeof(IReadOnlyList<NodeRow>))]
[JsonSerializable(typeof(FailureReport))]
[JsonSerializable(typeof(ClientPage))]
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
[JsonSerializable(typeof(AclRequest))]
[JsonSerializable(typeof(AccessAnswer))]
[JsonSerializable(typeof(UserPage))]
[JsonSerializable(typeof(UserPassword))]
[JsonSerializable(typeof(QuotaPage))]
[JsonSerializable(typeof(QuotaRequest))]
[JsonSerializable(typeof(IReadOnlyList<EntranceRow>))]
[JsonSerializable(typeof(SubjectPage))]
[JsonSerializable(typeof(NewSchema))]
[JsonSerializable(typeof(SubjectAnswer))]
[JsonSerializable(typeof(KeyAnswer))]
[JsonSerializable(typeof(WaitingList<ShownRecord>))]
[JsonSerializable(typeof(LetterList))]
internal sealed partial class ApiJson : JsonSerializerContext;
