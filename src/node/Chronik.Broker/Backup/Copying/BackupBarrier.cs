using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Backup;

internal enum BarrierScope
{
    /// <summary>All committed records. Those after the beginning of an open transaction reach the store only when it has ended.</summary>
    Records,

    /// <summary>The records that can be copied now.</summary>
    StableRecords,

    /// <summary>Stable records and positions: all that the undo of a topic's deletion needs.</summary>
    BeforeDeletion,

    /// <summary>Records, positions, deletions and the metadata.</summary>
    Everything,

    /// <summary>
    /// Stable records, positions and the metadata, for the partitions that have a replica on this node and a leader. The node's stop may
    /// end their majority, and then no leader can copy them.
    /// </summary>
    BeforeStop,
}

/// <summary>
/// Waits until the store has all that was written before the barrier was created. It notes where each partition ends when its leader first
/// answers, and then polls the partitions that are not copied that far. One thread at a time may poll it.
/// </summary>
/// <remarks>Each partition has a mark, which holds the offset to wait for. The first successful poll creates the marks.</remarks>
internal sealed class BackupBarrier(PartitionBackups local, IReplicaCalls replicas, BarrierScope scope)
{
    private const int PauseDivisor = 8; // The pause between two polls is 1/8 of the time waited so far.
    private const int ShortestPausesInInterval = 50;

    private readonly NodeContext _node = local.Node;
    private readonly long _began = local.Node.Time.GetTimestamp();
    private readonly Dictionary<PartitionId, BarrierMark> _pending = [];
    private readonly Dictionary<PartitionId, BarrierMark> _all = [];
    private long? _metadataEnd;
    private long? _polledAt;
    private bool _hasMarks;

    /// <summary>Null for all topics.</summary>
    public IReadOnlyCollection<TopicId>? Topics { get; init; }

    /// <summary>If not null, the barrier waits only for these partitions, up to these offsets.</summary>
    public IReadOnlyDictionary<PartitionId, long>? Ends { get; init; }

    /// <summary>The number of partitions that the barrier waits for, or has waited for.</summary>
    public int PartitionCount => _all.Count;

    /// <summary>The partitions that the barrier still waits for.</summary>
    public IReadOnlyCollection<BarrierMark> Pending => _pending.Values;

    /// <summary>The pending partition that is most likely to hold up the others.</summary>
    public BarrierMark? Slowest =>
        Pending.FirstOrDefault(mark => !mark.HasLeader) ?? Pending.FirstOrDefault(mark => mark.OffsetsLeft > 0) ?? Pending.FirstOrDefault();

    /// <summary>The partitions that a stop does not wait for, because no leader has answered.</summary>
    public List<BarrierMark> Leaderless { get; } = [];

    /// <summary>True while the barrier cannot tell which topics exist, because no controller has answered, or this node lags.</summary>
    public bool AwaitsMetadata => !_hasMarks;

    /// <summary>Objects of the finished partitions that are damaged or lost.</summary>
    public int LostObjects { get; private set; }

    /// <summary>The last timestamp at which a partition came closer to its end.</summary>
    public long AdvancedAt { get; private set; } = local.Node.Time.GetTimestamp();

    private bool IncludesPositionsAndMetadata => scope is BarrierScope.Everything or BarrierScope.BeforeStop;

    public CopyDescribed? LastAnswerOf(PartitionId id) => _all.GetValueOrDefault(id)?.LastAnswer;

    /// <summary>A barrier that has waited for long is asked seldom.</summary>
    public bool IsPollDue(TimeSpan shortest, TimeSpan longest) =>
        _polledAt is not { } at || _node.Time.GetElapsedTime(at) >= PauseWithin(shortest, longest);

    /// <summary>
    /// Polls the leaders and updates the marks. True if no partition is still pending. The barrier stops waiting for a topic's records
    /// once the topic is deleted or no longer copied.
    /// </summary>
    public bool PollIsReached(CancellationToken cancellation)
    {
        _polledAt = _node.Time.GetTimestamp();
        if (!_hasMarks && !TryCreateMarks(cancellation)) return false;
        DropDeletedAndUncopied(_node.Metadata.Image);
        if (_pending.Count == 0) return true;
        TimeSpan waited = _node.Time.GetElapsedTime(_began);
        foreach (BarrierMark mark in _pending.Values) mark.HasLeader = false;
        foreach (CopyDescribed copy in replicas.DescribeCopies(RequestForPending(), cancellation)) TakeAnswer(copy, waited);
        if (scope == BarrierScope.BeforeStop) DropLeaderless();
        return _pending.Count == 0;
    }

    /// <summary>Polls until the barrier is reached. False if the caller gives up.</summary>
    /// <param name="interval">The longest pause between two polls.</param>
    /// <param name="keepsWaiting">Called after each poll that has not reached the barrier. Returns false to give up.</param>
    public bool Await(TimeSpan interval, Func<bool> keepsWaiting, CancellationToken cancellation)
    {
        while (!PollIsReached(cancellation))
        {
            if (!keepsWaiting()) return false;
            replicas.Pause(PauseWithin(interval / ShortestPausesInInterval, interval), cancellation);
        }

        return true;
    }

    private TimeSpan PauseWithin(TimeSpan shortest, TimeSpan longest)
    {
        long ticks = _node.Time.GetElapsedTime(_began).Ticks / PauseDivisor;
        return TimeSpan.FromTicks(Math.Clamp(ticks, shortest.Ticks, Math.Max(shortest.Ticks, longest.Ticks)));
    }

    /// <summary>Creates a mark for each partition. False while this node may not know of all topics.</summary>
    private bool TryCreateMarks(CancellationToken cancellation)
    {
        bool asksController = Topics is null && scope != BarrierScope.BeforeStop;
        if (asksController)
            _metadataEnd ??= replicas.DescribeCopies(new([TopicId.ClusterMetadata.Value]), cancellation).Max(copy => (long?)copy.End);
        (MetadataImage image, KafkaOffset end) = _node.Metadata.Latest;
        bool hasCurrentMetadata = _metadataEnd is { } controllerEnd && end.Value >= controllerEnd;
        if (asksController && !hasCurrentMetadata) return false;
        foreach (TopicImage topic in image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            if (Topics is not null && !Topics.Contains(topic.Id)) continue;
            if (!IncludesPositionsAndMetadata && !IsCopied(image, topic)) continue;
            for (int i = 0; i < topic.Partitions.Length; i++) AddMark(new PartitionId(topic.Id, i), topic.Name);
        }

        if (IncludesPositionsAndMetadata) AddMark(PartitionId.Metadata, TopicNames.ClusterMetadata);
        _hasMarks = true;
        return true;

        void AddMark(PartitionId id, string topic)
        {
            if (scope == BarrierScope.BeforeStop && local.Partitions.Find(id) is null) return;
            if (Ends is not null && !Ends.ContainsKey(id)) return;
            _all[id] = new BarrierMark(id, new TopicPartition(topic, id.Partition), scope, Ends?[id]);
            _pending[id] = _all[id];
        }
    }

    private bool IsCopied(MetadataImage image, TopicImage topic) => RemoteConfigs.IsCopied(image, topic, _node.Self, _node.Settings);

    private void DropDeletedAndUncopied(MetadataImage image)
    {
        foreach (IGrouping<TopicId, BarrierMark> marks in _pending.Values.GroupBy(mark => mark.Id.Topic).ToList())
        {
            if (marks.Key == TopicId.ClusterMetadata) continue;
            TopicImage? topic = image.TopicsById.GetValueOrDefault(marks.Key);
            bool needsRecords = topic is not null && IsCopied(image, topic);
            foreach (BarrierMark mark in marks)
            {
                mark.NeedsRecords = needsRecords;
                if (topic is null || !(needsRecords || IncludesPositionsAndMetadata)) _pending.Remove(mark.Id);
            }
        }
    }

    private void DropLeaderless()
    {
        List<BarrierMark> dropped = [.. _pending.Values.Where(mark => !mark.HasLeader)];
        foreach (BarrierMark mark in dropped) _pending.Remove(mark.Id);
        Leaderless.AddRange(dropped);
    }

    private DescribeCopies RequestForPending()
    {
        Dictionary<Guid, long[]> ends = [];
        foreach (IGrouping<TopicId, BarrierMark> marks in _pending.Values.GroupBy(mark => mark.Id.Topic))
        {
            int partitions = _node.Metadata.Image.TopicsById.GetValueOrDefault(marks.Key)?.Partitions.Length ?? 0;
            long[] wanted = new long[Math.Max(partitions, marks.Max(mark => mark.Id.Partition) + 1)];
            Array.Fill(wanted, DescribeCopies.NotAsked);
            foreach (BarrierMark mark in marks) wanted[mark.Id.Partition] = mark.WantedEnd ?? long.MaxValue;
            ends[marks.Key.Value] = wanted;
        }

        return new DescribeCopies([.. ends.Keys])
        {
            Hurries = true,
            Flushes = IncludesPositionsAndMetadata || scope == BarrierScope.BeforeDeletion,
            Ends = ends,
            IncludesRestoring = true,
        };
    }

    private void TakeAnswer(CopyDescribed copy, TimeSpan waited)
    {
        if (!_pending.TryGetValue(new PartitionId(new TopicId(copy.Topic), copy.Partition), out BarrierMark? mark)) return;
        if (copy.IsRestoring && mark.WantedEnd is not null) return; // Another leader has served the partition, so this answer is old.
        if (mark.LastAnswer is { IsRestoring: false } last && copy.CopiedTo > last.CopiedTo) AdvancedAt = _node.Time.GetTimestamp();
        mark.RecordAnswer(copy, waited);
        if (mark.Obstacle is not null) return;
        _pending.Remove(mark.Id);
        LostObjects += copy.LostObjects ?? 0;
        AdvancedAt = _node.Time.GetTimestamp();
    }
}
