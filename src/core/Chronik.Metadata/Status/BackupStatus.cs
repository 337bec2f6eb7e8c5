using System.Text.Json.Serialization;

namespace Chronik.Metadata;

/// <summary>How complete the backup in the object store is: for the partitions that one node leads, or for all.</summary>
/// <param name="Store">The store's name.</param>
/// <param name="SecondsBehind">For how long the oldest change has waited for the store.</param>
/// <param name="PendingBytes">The size of the changes that wait.</param>
/// <param name="LostObjects">Objects that are known to be damaged, or that are missing and cannot be copied again.</param>
/// <param name="Problem">Why nothing is copied; null while the store works.</param>
internal sealed record BackupStatus(string Store, double SecondsBehind, long PendingBytes, int LostObjects, string? Problem)
{
    private const int NamesMax = 100;

    /// <summary>The number of topics whose new records are not copied.</summary>
    public int UncopiedCount { get; init; }

    /// <summary>The first 100 of them; null in the status of one node.</summary>
    public IReadOnlyList<string>? Uncopied { get; init; }

    /// <summary>True if some changes are older than <see cref="SecondsBehind"/> says, because a leader has inherited them.</summary>
    public bool HasUnknownAge { get; init; }

    /// <summary>The partitions whose leaders have compared them with the store. The metadata count as one.</summary>
    public int KnownPartitions { get; init; }

    /// <summary>The partitions that are not compared yet. The cluster's status adds those for which no leader has answered.</summary>
    public int UnknownPartitions { get; init; }

    /// <summary>In the status of the controller: all partitions that it knows of. Otherwise 0.</summary>
    public int AllPartitions { get; init; }

    /// <summary>What operators should know about the store.</summary>
    public IReadOnlyList<string>? Warnings { get; init; }

    /// <summary>The time of the newest restore point; null without one, or while no controller has told it.</summary>
    public DateTimeOffset? RestorableTo { get; init; }

    /// <summary>The partition that the next restore point waits for, and why; null if there is none.</summary>
    public string? HeldBackBy { get; init; }

    /// <summary>In the cluster's status, up to date means that a restore would bring back all that the copied topics have.</summary>
    public BackupState State => this switch
    {
        { LostObjects: > 0 } or { Problem: not null } => BackupState.Failing,
        { UnknownPartitions: > 0 } => BackupState.Unknown,
        { PendingBytes: > 0 } => BackupState.Behind,
        _ => BackupState.UpToDate,
    };

    /// <summary>The metadata count as one partition.</summary>
    internal static int CountPartitions(MetadataImage image) => 1 + image.Topics.Values.Sum(topic => topic.Partitions.Length);

    /// <summary>Sums up the answers of the nodes; null if none has a store.</summary>
    internal static BackupStatus? Aggregate(IEnumerable<BackupStatus?> answers, MetadataImage image, IEnumerable<TopicImage> uncopied)
    {
        List<BackupStatus> nodes = [.. answers.OfType<BackupStatus>()];
        if (nodes.Count == 0) return null;
        List<string> names = [.. uncopied.Select(topic => topic.Name).Order(StringComparer.Ordinal)];
        // The image of a node that starts or lags may lack topics, so the controller's count matters, too.
        int controllerCount = nodes.Max(node => node.AllPartitions);
        int partitions = Math.Max(CountPartitions(image), controllerCount);
        int known = nodes.Sum(node => node.KnownPartitions);
        int unknown = nodes.Sum(node => node.UnknownPartitions);
        int minUnknown = controllerCount == 0 ? 1 : 0; // Without the controller's answer, at least the state of the metadata is unknown.
        unknown = Math.Max(unknown, minUnknown);
        return new BackupStatus(
            nodes[0].Store, nodes.Max(node => node.SecondsBehind), nodes.Sum(node => node.PendingBytes),
            nodes.Sum(node => node.LostObjects), nodes.Find(node => node.Problem is not null)?.Problem)
        {
            UncopiedCount = names.Count,
            Uncopied = [.. names.Take(NamesMax)],
            HasUnknownAge = nodes.Exists(node => node.HasUnknownAge),
            RestorableTo = nodes.Max(node => node.RestorableTo),
            HeldBackBy = nodes.Find(node => node.AllPartitions > 0)?.HeldBackBy, // From the controller's answer.
            KnownPartitions = known,
            // If the nodes report more partitions than exist, they disagree, and the surplus could hide a partition without a leader.
            // So a difference in either direction counts as unknown.
            UnknownPartitions = Math.Max(Math.Abs(partitions - known), unknown),
            Warnings = [.. nodes.SelectMany(node => node.Warnings ?? []).Distinct()],
        };
    }
}

[JsonConverter(typeof(JsonStringEnumConverter<BackupState>))]
internal enum BackupState
{
    UpToDate,
    Behind,
    Unknown,
    Failing,
}

/// <summary>A topic with partitions that are being restored from an object store.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="BytesLeft">The size of the objects that its leaders have yet to read, as far as they have begun.</param>
/// <param name="Problem">Why a partition's restore waits; null if none does.</param>
internal sealed record RestoreStatus(string Topic, long BytesLeft, string? Problem)
{
    /// <summary>The partitions that <see cref="BytesLeft"/> includes.</summary>
    public int Measured { get; init; }

    /// <summary>One status for each topic.</summary>
    internal static List<RestoreStatus> ByTopic(IEnumerable<RestoreStatus> parts) =>
    [
        .. parts.GroupBy(part => part.Topic).Select(topic => new RestoreStatus(
            topic.Key, topic.Sum(part => part.BytesLeft), topic.FirstOrDefault(part => part.Problem is not null)?.Problem)
        {
            Measured = topic.Sum(part => part.Measured),
        }),
    ];
}
