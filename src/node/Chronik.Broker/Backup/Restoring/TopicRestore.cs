using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

internal sealed record TopicRestoreRequest(string Name, string NewName)
{
    /// <summary>Needed if the store has several topics of that name.</summary>
    public Guid? Id { get; init; }

    /// <summary>Each partition ends before its first batch with a later timestamp.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>By partition: it ends before the batch with this offset.</summary>
    public IReadOnlyDictionary<int, long> UntilOffsets { get; init; } = new Dictionary<int, long>();

    public bool IsDry { get; init; }
}

/// <summary>
/// Undoes a mistake in a running cluster: creates a new topic with the records that the store keeps of a living or a deleted one. It never
/// changes that topic. The calls block.
/// </summary>
/// <remarks>
/// The store keeps deleted topics and records for a while; "kept" includes them. A plan's cut is the offset at which the operator's limit
/// ends a partition. Notes are lines of output for the operator.
/// </remarks>
/// <param name="owner">This cluster's number among the store's owners.</param>
internal sealed class TopicRestore(
    PartitionBackups backups, IReplicaCalls replicas, ObjectStoreOptions options, int owner, CancellationToken cancellation)
{
    private static readonly TimeSpan UploadTimeout = TimeSpan.FromSeconds(30);

    private static readonly string[] DroppedConfigs =
    [
        TopicConfigs.RemoteCopyDisable, TopicConfigs.RemoteDeleteOnDisable, TopicConfigs.LeaderThrottledReplicas,
        TopicConfigs.FollowerThrottledReplicas, .. ImportConfigs.Names,
    ];

    private readonly NodeContext _node = backups.Node;
    private readonly IObjectStore _store = options.Store;
    private readonly Lazy<DateTimeOffset?> _storeTime = new(() => StoreHeartbeat.ReadStoreTime(options.Store, owner, cancellation));

    private RestorePlanner Planner => field ??= new RestorePlanner(_store, owner, options.Transfers, cancellation);

    /// <summary>The topics that have records in the store.</summary>
    /// <param name="name">Null for all.</param>
    public List<KeptTopicAnswer> List(string? name) =>
        [.. Find(name).Select(kept => Describe(kept.Topic, kept.Objects)).OrderBy(topic => topic.Name, StringComparer.Ordinal)];

    /// <summary>Returns the command that creates the topic, and its plan.</summary>
    /// <exception cref="ObjectStoreException">The request is refused, or the store does not answer.</exception>
    public (RestoreTopics Command, RestoredTopic Topic) Plan(TopicRestoreRequest request, OperatorNotes notes)
    {
        if (TopicNames.IsInternal(request.NewName)) throw new ObjectStoreException($"{request.NewName} is a name of the brokers' own");
        if (!AwaitUpload(request.Name)) notes.Add("The last records are missing, because they could not be copied in time", request.Name);
        (KeptTopic kept, PartitionObjects[] objects) = Choose(request);
        DateTimeOffset asOf = request.Until ?? DateTimeOffset.MaxValue;
        RestoredTopic topic = Planner.PlanKept(ToNewTopic(kept.AsOf(asOf), request.NewName), objects, asOf, ExpiredUntil(kept));
        if (request.NewName == request.Name) topic = WithShareStarts(topic);
        int highestPartition = request.UntilOffsets.Keys.DefaultIfEmpty().Max();
        if (highestPartition >= topic.Partitions.Count)
            throw new ObjectStoreException($"{request.Name} has no partition {highestPartition}: it has {topic.Partitions.Count}");

        notes.AddGaps(topic with { Topic = kept.Latest }, knowsDeletions: true);
        int epoch = topic.Partitions.Max(partition => partition.Epoch ?? 0) + RecoveryGaps.Epochs;
        SortedDictionary<string, string> defaults = MetadataBackup.TopicDefaultsOf(_node.Metadata.Image, _node.Settings);
        IEnumerable<RestoredPartition> cut = topic.Partitions.Select(ApplyCut);
        topic = topic with { Partitions = [.. cut.Select(plan => LocalPart.Choose(topic, plan, defaults))] };
        notes.Add($"{TopicConfigs.RetentionMs} and {TopicConfigs.RetentionBytes} are -1 until you set them", request.NewName);
        if (topic.Partitions.Any(partition => partition.Cut is not null && IsCompactedBeyond(partition)))
            notes.Add("The copy was compacted after that point, so keys that were written again are missing", request.NewName);
        if (request.Until is not null || request.UntilOffsets.Count > 0)
        {
            RestoredTopic whole = Planner.PlanKept(kept.Latest, objects, DateTimeOffset.MaxValue, ExpiredUntil(kept));
            notes.AddCuts(topic, i => EndsEarly(topic.Partitions[i], ObjectsOf(whole.Partitions[i], i)));
        }

        notes.AddEarlierCuts(topic);
        notes.AddWaitingSchedule(topic);
        RestoreSource source = ClusterRestore.SourceOf(topic, store: null);
        TopicToRestore created = ClusterRestore.ToRestore(new TopicId(Guid.NewGuid()), topic.Topic) with { Source = source };
        // The copy may lack the last schemas, whose ids must not be used again. Schema ids jump when the producer ids jump. For other
        // topics, 0 leaves the producer ids unchanged.
        long nextProducerId =
            request.NewName == TopicNames.Schemas ? _node.Metadata.Image.NextProducerId + RecoveryGaps.ProducerIds : 0;
        return (new RestoreTopics([created], epoch, nextProducerId, request.IsDry), topic);

        RestoredPartition ApplyCut(RestoredPartition plan, int number) => RestoreCut.Apply(
            ObjectsOf(plan, number), request.Until?.ToUnixTimeMilliseconds() ?? long.MaxValue,
            request.UntilOffsets.GetValueOrDefault(number, long.MaxValue));

        SourceObjects ObjectsOf(RestoredPartition plan, int number) =>
            new(_store, new PartitionId(new TopicId(kept.Latest.Id), number), plan with { Epoch = null }, cancellation);
    }

    /// <summary>
    /// True if the plan leaves out later records. That can happen without a cut: a plan for a time before a recovery lacks the objects that
    /// the recovered cluster wrote.
    /// </summary>
    private static bool EndsEarly(RestoredPartition plan, SourceObjects whole)
    {
        try
        {
            return plan.Cut is not null || RestoreCut.HasRecordsFrom(whole, plan.End);
        }
        catch (InvalidDataException)
        {
            return true; // The restore does not need these objects, so their damage must not stop it.
        }
    }

    /// <summary>Adds the last stored positions of the share groups. The coordinators keep the offsets of other groups.</summary>
    private RestoredTopic WithShareStarts(RestoredTopic topic)
    {
        return topic with { Partitions = [.. topic.Partitions.Select((plan, number) => plan with { Positions = PositionsOf(number) })] };

        StoredPositions? PositionsOf(int number) =>
            Planner.LatestPositionsOf(new PartitionId(new TopicId(topic.Topic.Id), number))?.ShareStarts is { } starts
                ? new StoredPositions { ShareStarts = starts }
                : null;
    }

    /// <summary>
    /// Renames the topic, and turns copying on and retention off. Retention may have been the mistake, and would delete the records again.
    /// </summary>
    private StoredTopic ToNewTopic(StoredTopic topic, string name)
    {
        SortedDictionary<string, string> configs = new(topic.Configs, StringComparer.Ordinal)
        {
            [TopicConfigs.RetentionMs] = "-1",
            [TopicConfigs.RetentionBytes] = "-1",
        };
        // Where the default copies the topic, a needless true would put a local retention into effect.
        bool needsOwnValue = configs.ContainsKey(TopicConfigs.RemoteStorageEnable)
            || !RemoteConfigs.CopiesByDefault(_node.Metadata.Image, _node.Self, _node.Settings);
        if (needsOwnValue) configs[TopicConfigs.RemoteStorageEnable] = "true";
        foreach (string key in DroppedConfigs) configs.Remove(key);
        return topic with { Name = name, Configs = configs };
    }

    /// <summary>
    /// True if compaction has rewritten the copy beyond the plan's end. Without the stored list of the rewrite's ranges, any rewritten
    /// range counts.
    /// </summary>
    private bool IsCompactedBeyond(RestoredPartition plan) => RangeList.TryRead(_store, plan.List, cancellation) is [.., var last]
        ? last.Next > plan.End
        : plan.Chosen().Any(range => range.IsRewritten);

    /// <summary>Waits until the store has the last records of the topic, if the topic still exists. False after the timeout.</summary>
    private bool AwaitUpload(string name)
    {
        if (!_node.Metadata.Image.Topics.TryGetValue(name, out TopicImage? topic)) return true;
        BackupBarrier barrier = new(backups, replicas, BarrierScope.Records) { Topics = [topic.Id] };
        long began = _node.Time.GetTimestamp();
        return barrier.Await(options.CheckInterval, () => _node.Time.GetElapsedTime(began) < UploadTimeout, cancellation);
    }

    /// <summary>How long the store keeps the topic's deleted records. The leaders delete objects by the same rule.</summary>
    private TimeSpan KeepTimeOf(KeptTopic topic) => DeletionDelay.KeepTimeOf(KeyIndexConfigs.EraseMsOf(topic.Latest.Configs), options);

    /// <summary>Records that were deleted up to the returned time are not restored, even if the store still has them.</summary>
    private DateTimeOffset ExpiredUntil(KeptTopic topic)
    {
        if (KeepTimeOf(topic) == TimeSpan.Zero) return DateTimeOffset.MaxValue;
        return (topic.DeletedAt ?? _storeTime.Value) is { } now ? now - KeepTimeOf(topic) : DateTimeOffset.MinValue;
    }

    /// <summary>The topics that have records in the store, each with its objects.</summary>
    public IEnumerable<(KeptTopic Topic, PartitionObjects[] Objects)> Find(string? name)
    {
        foreach (KeptTopic topic in KeptTopics.Read(_store, owner, IsWanted, cancellation))
        {
            PartitionObjects[] objects = Planner.List(topic.Latest);
            bool hasRecords = Array.Exists(objects, partition => !partition.Ranges.IsEmpty);
            if (hasRecords) yield return (topic, objects);
        }

        bool IsWanted(string other) => !TopicNames.IsInternal(other) && (name is null || other == name);
    }

    private (KeptTopic Topic, PartitionObjects[] Objects) Choose(TopicRestoreRequest request)
    {
        const string Advice = "'chronik topic backups' lists what it has";
        List<(KeptTopic Topic, PartitionObjects[] Objects)> found =
            [.. Find(request.Name).Where(kept => request.Id is null || kept.Topic.Latest.Id == request.Id)];
        string named = request.Id is { } id ? $"{request.Name} with the id {new TopicId(id)}" : request.Name;
        return found switch
        {
            [var only] => only,
            [] => throw new ObjectStoreException($"{_store.Name} has no records of {named}; {Advice}"),
            _ => throw new ObjectStoreException($"{_store.Name} has {found.Count} topics named {named}: choose one with --id; {Advice}"),
        };
    }

    private KeptTopicAnswer Describe(KeptTopic topic, PartitionObjects[] objects)
    {
        RestoredTopic kept = Planner.PlanKept(topic.Latest, objects, DateTimeOffset.MaxValue, ExpiredUntil(topic));
        // The time at which the store begins to lose kept records. A deleted topic has no leader that would delete its older records first.
        DateTimeOffset? until = topic.DeletedAt is { } deletedAt
            ? deletedAt + options.KeepDeleted
            : KeptTopics.FirstDeletion(kept, objects) + KeepTimeOf(topic);
        return new KeptTopicAnswer(
            topic.Latest.Name, $"{new TopicId(topic.Latest.Id)}", NodeBackup.Describe(kept).Records, kept.LatestUpload?.ToUniversalTime(),
            topic.DeletedAt?.ToUniversalTime(), topic.IsOwn ? until?.ToUniversalTime() : null);
    }
}
