using System.Text.Json.Serialization;
using Chronik.Admin;

namespace Chronik.Cli;

/// <param name="Lag">Null unless the topic is being imported, with all its partitions.</param>
/// <param name="OpenTransactions">How many of the source's partitions have one.</param>
internal sealed record ImportRow(string Topic, string State, long? Lag, int OpenTransactions, string? Problem)
{
    public static ImportRow Of(ImportStatus status)
    {
        bool hasLag = status is { Topic.IsImporting: true, Problem: null, LacksPartitions: false };
        return new(status.Topic.Name, status.State, hasLag ? status.Lag : null, status.Unstable.Count(), status.Problem);
    }
}

internal sealed record ImportOverview(IReadOnlyList<ImportRow> Topics, IReadOnlyList<SourceGroup> Groups);

/// <summary>The output of <c>chronik import</c> with --json.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ImportPlan))]
[JsonSerializable(typeof(ImportOverview))]
[JsonSerializable(typeof(IReadOnlyList<VerifiedTopic>))]
[JsonSerializable(typeof(IReadOnlyList<ImportedOffset>))]
internal sealed partial class ImportJson : JsonSerializerContext;
