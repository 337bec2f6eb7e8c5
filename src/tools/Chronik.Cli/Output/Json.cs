using System.Text.Json.Serialization;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

internal sealed record TopicRow(string Name, int Partitions, int Replicas);

/// <param name="Leader">-1 if there is none.</param>
/// <param name="InSync">The in-sync replicas.</param>
/// <param name="StartOffset">Null if no leader answers.</param>
/// <param name="EndOffset">Null if no leader answers.</param>
internal sealed record PartitionRow(
    int Partition, int Leader, IReadOnlyList<int> Replicas, IReadOnlyList<int> InSync, long? StartOffset, long? EndOffset);

internal sealed record TopicDetails(string Name, IReadOnlyList<PartitionRow> Partitions, IReadOnlyList<SettingRow> Settings);

/// <param name="Lag">Null if it is unknown, or if the group has no offsets.</param>
internal sealed record GroupRow(string Group, string State, long? Lag);

/// <param name="Key">As text; null for none.</param>
internal sealed record KeyedPlace(int Partition, long Offset, string? Key);

/// <summary>The output of --json: names in camelCase, one document for each command.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(IReadOnlyList<TopicRow>))]
[JsonSerializable(typeof(IReadOnlyList<TopicDetails>))]
[JsonSerializable(typeof(IReadOnlyList<SettingRow>))]
[JsonSerializable(typeof(IReadOnlyList<GroupRow>))]
[JsonSerializable(typeof(IReadOnlyList<GroupDetails>))]
[JsonSerializable(typeof(IReadOnlyList<ResetRow>))]
[JsonSerializable(typeof(FollowLine))]
[JsonSerializable(typeof(WaitingList<KeyedPlace>))]
[JsonSerializable(typeof(IReadOnlyList<DeadLetter>))]
[JsonSerializable(typeof(IReadOnlyList<LetterCount>))]
internal sealed partial class Json : JsonSerializerContext;
