using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <param name="Lag">The offsets that remain to be copied; null while that is unknown for a partition.</param>
/// <param name="Problem">A failure since the last report, which is being retried.</param>
/// <param name="IsGrowthRefused">True while this cluster refuses partitions that the source has added.</param>
internal sealed record ImportProgress(int Topics, long Bytes, long? Lag, string? Problem, bool IsGrowthRefused)
{
    /// <summary>The offsets behind the source's open transactions. They are not in <see cref="Lag"/>.</summary>
    public long HeldOffsets { get; init; }

    /// <summary>A partition whose transaction has been open for long; null if there is none.</summary>
    public TopicPartition? Held { get; init; }
}

/// <param name="BytesPerSecond">Null for no limit.</param>
/// <param name="SkipsDeleted">True to go on after records that the source has deleted, also if a group here needs them.</param>
internal sealed record RunOptions(long? BytesPerSecond, bool SkipsDeleted);

/// <summary>Follows an import.</summary>
internal interface IImportObserver
{
    /// <summary>Called several times in a second.</summary>
    void Progressed(ImportProgress progress);

    void Note(string text);

    void Finished(string topic);

    void Stopped(string topic, string reason);

    /// <summary>Reports an ordinary topic as finished if it has the source's last records. A client may have created it.</summary>
    sealed void FoundOrdinary(ImportStatus status)
    {
        if (status.Problem is { } problem) Stopped(status.Topic.Name, $"it exists here, and is not being imported: {problem}");
        else Finished(status.Topic.Name);
    }
}

/// <summary>Copies topics until each is finished or must stop. It watches both clusters' metadata, and lanes do the copying.</summary>
internal sealed class Importer(ImportClusters clusters, RunOptions options, IImportObserver observer)
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MetadataAge = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MetadataDelay = TimeSpan.FromSeconds(10); // A broker may learn of a change later than the others.

    private readonly HashSet<string> _active = [];
    private readonly HashSet<Guid> _copyIds = [];
    private readonly Dictionary<string, Deadline> _missingUntil = [];
    private readonly Dictionary<TopicPartition, MissedOffsets> _reportedSkips = []; // A failed append finds the same offsets again.
    private readonly TombstoneWatch _tombstones = new(clusters, observer.Note);
    private readonly SourceDeletions _deletions = new(clusters, observer.Note);
    private Deadline _skipAt;
    private bool _hasAllRoutes;
    private bool _isGrowthRefused;

    /// <param name="topics">Their copies exist.</param>
    public async Task RunAsync(IEnumerable<string> topics)
    {
        _active.UnionWith(topics);
        CopyRate rate = new(options.BytesPerSecond);
        await using CopyLanes lanes = new(clusters, rate);
        Deadline refreshAt = default;
        Deadline changeBrokersAt = Deadline.In(MetadataDelay);
        while (_active.Count > 0)
        {
            await lanes.ThrowIfFailedAsync();
            string? problem = lanes.TakeProblem();
            if (problem is not null && changeBrokersAt.HasPassed)
            {
                // A broker that is cut off from its cluster would never name the new leaders.
                clusters.Source.ChangeBroker();
                clusters.Target.ChangeBroker();
                changeBrokersAt = Deadline.In(MetadataDelay);
            }

            if (problem is not null || !_hasAllRoutes || refreshAt.HasPassed)
            {
                problem = await TryRefreshAsync(lanes) ?? problem;
                refreshAt = Deadline.In(MetadataAge);
            }

            if (_active.Count == 0) return;
            problem = await TrySkipMissedAsync([.. lanes.Copies.Where(copy => copy is { Missed: not null, StopReason: null })]) ?? problem;
            await _deletions.FollowAsync(lanes.Copies);
            observer.Progressed(ProgressOf([.. lanes.Copies], rate.Bytes, problem));
            await Task.Delay(Tick, clusters.Stop);
        }
    }

    private ImportProgress ProgressOf(PartitionCopy[] copies, long bytes, string? problem)
    {
        bool isLagKnown = _hasAllRoutes && copies.All(copy => copy is { IsChecked: true, Missed: null } || copy.Lag > 0);
        return new(_active.Count, bytes, isLagKnown ? copies.Sum(copy => copy.Lag) : null, problem, _isGrowthRefused)
        {
            HeldOffsets = copies.Sum(copy => copy.HeldOffsets),
            Held = Array.Find(copies, copy => copy.LongTransactionAt.HasPassed)?.Name,
        };
    }

    /// <summary>Returns a failure; null if there is none. It may take the whole timeout, so the other topics get a turn after it.</summary>
    private async Task<string?> TrySkipMissedAsync(PartitionCopy[] copies)
    {
        if (copies.Length == 0 || !_skipAt.HasPassed) return null;
        try
        {
            if (!options.SkipsDeleted)
            {
                await GroupPosition.AwaitCoordinatorsAsync(clusters.Target);
                await MissedRecords.StopIfNeededAsync(clusters, copies);
            }
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            _skipAt = Deadline.In(MetadataDelay);
            return $"{copies[0].Name}: it is unknown whether a group here needs what the source has deleted: {e.Message}";
        }

        foreach (PartitionCopy copy in copies.Where(copy => copy.StopReason is null))
        {
            bool isNews = copy.Missed!.First > 0 && _reportedSkips.GetValueOrDefault(copy.Name) != copy.Missed;
            if (isNews) observer.Note($"{copy.Name}: {copy.Missed}. The copy goes on after them, and deletes its earlier records, too");
            _reportedSkips[copy.Name] = copy.Missed;
            copy.DeletableTo = copy.Missed.Next;
            copy.Missed = null;
        }

        return null;
    }

    /// <summary>Returns a failure; null if there is none. An import runs for days, so it outlasts any outage.</summary>
    private async Task<string?> TryRefreshAsync(CopyLanes lanes)
    {
        try
        {
            // Taken before the metadata, which may show the true cause: the import is finished, or the source's topic is a new one.
            ILookup<string, string> stops =
                lanes.Copies.Where(copy => copy.StopReason is not null).ToLookup(copy => copy.Name.Topic, copy => copy.StopReason!);
            if (stops.Count > 0) await Task.Delay(Tick, clusters.Stop);
            IReadOnlyList<ImportTopic> topics = await clusters.DescribeAsync(_active);
            foreach (ImportTopic topic in topics.Where(one => !one.IsOrdinary)) StopIfDue(topic, stops[topic.Name].FirstOrDefault());
            ImportTopic[] active = [.. topics.Where(topic => !topic.IsOrdinary && _active.Contains(topic.Name))];
            _copyIds.UnionWith(active.Where(topic => topic.IsImporting).Select(topic => topic.Copy!.Id));
            lanes.Assign(active.SelectMany(topic => topic.Routes));
            _hasAllRoutes = active.All(topic => topic.Original?.Partitions <= topic.Copy?.Partitions);
            string? refusal = await GrowAllAsync(active.Where(one => one.Original?.Partitions > one.Copy?.Partitions));
            _isGrowthRefused = refusal is not null;
            await EndOrdinaryAsync([.. topics.Where(one => one.IsOrdinary).Select(one => one.Name)]);
            await _tombstones.UpdateAsync(active, lanes.Copies);
            return refusal;
        }
        catch (ClientException e) when (e is { Error: KafkaError.TopicAuthorizationFailed, Subject: { } topic } && _active.Contains(topic))
        {
            // The importer stops the refused topic, so that the other topics still get their new partitions.
            _active.Remove(topic);
            observer.Stopped(topic, e.Message);
            return e.Message;
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            if (e is ConnectionLostException lost) clusters.Target.DropConnection(lost);
            return e.Message;
        }
    }

    private void StopIfDue(ImportTopic topic, string? stopReason)
    {
        if ((topic.Refusal ?? topic.WhyOtherSource ?? WhyMissing(topic) ?? stopReason) is not { } reason) return;
        observer.Stopped(topic.Name, reason);
        _active.Remove(topic.Name);
    }

    /// <summary>A topic with the id of a known copy is finished. Any other is compared with the source.</summary>
    private async Task EndOrdinaryAsync(string[] names)
    {
        if (names.Length == 0) return;

        // The ids are read again, because a topic may have been replaced between the requests for its id and for its settings.
        Dictionary<string, DescribedTopic> copies = await clusters.DescribeCopiesAsync(names);
        foreach (string name in names)
        {
            if (copies.GetValueOrDefault(name) is not { ImportSource: null } copy || !_copyIds.Contains(copy.Id)) continue;
            observer.Finished(name);
            _active.Remove(name);
        }

        if (!names.Any(_active.Contains)) return;
        IReadOnlyList<ImportStatus> others = await ImportSurvey.ReadAsync(clusters, names.Where(_active.Contains));
        foreach (ImportStatus status in others.Where(one => one.Topic.IsOrdinary))
        {
            observer.FoundOrdinary(status);
            _active.Remove(status.Topic.Name);
        }
    }

    private string? WhyMissing(ImportTopic topic)
    {
        if (topic is { Original: not null, Copy: not null })
        {
            _missingUntil.Remove(topic.Name);
            return null;
        }

        _missingUntil.TryAdd(topic.Name, Deadline.In(MetadataDelay));
        if (!_missingUntil[topic.Name].HasPassed) return null;
        return topic.Original is null ? "the source's topic was deleted" : "the copy was deleted";
    }

    /// <summary>Returns the first refusal; null if there is none. A topic that is beyond a limit must not hold up the others.</summary>
    private async Task<string?> GrowAllAsync(IEnumerable<ImportTopic> topics)
    {
        string? refusal = null;
        foreach (ImportTopic topic in topics)
        {
            try
            {
                await TopicChanges.GrowAsync(clusters.Target, topic.Name, topic.Original!.Partitions);
            }
            catch (ClientException e) when (!e.IsTemporary && e.Error != KafkaError.TopicAuthorizationFailed)
            {
                // A second importer may have added the partitions.
                if ((await clusters.Target.TopicAsync(topic.Name)).Partitions.Count < topic.Original!.Partitions) refusal ??= e.Message;
            }
        }

        return refusal;
    }
}
