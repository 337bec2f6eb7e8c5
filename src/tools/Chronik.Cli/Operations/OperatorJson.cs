using System.Text.Json.Serialization;
using Chronik.Admin;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary>The output of the operator's commands with --json.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(LevelDetails))]
[JsonSerializable(typeof(QuorumDetails))]
[JsonSerializable(typeof(IReadOnlyList<PartitionMove>))]
[JsonSerializable(typeof(IReadOnlyList<TopicPartition>))]
[JsonSerializable(typeof(IReadOnlyList<TransactionDetails>))]
[JsonSerializable(typeof(IReadOnlyList<HangingTransaction>))]
[JsonSerializable(typeof(IReadOnlyList<SubscriptionRow>))]
internal sealed partial class OperatorJson : JsonSerializerContext;
