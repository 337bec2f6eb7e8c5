using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Schemas;

namespace Chronik.Broker.Schemas;

/// <summary>The registry after the records of _schemas before <paramref name="End"/>.</summary>
/// <param name="Topic">Null while the topic does not exist.</param>
internal sealed record RegistryState(RegistryImage Image, TopicImage? Topic, long End);

/// <summary>Keeps this node's image of the registry. It reads only when asked, so an idle registry wakes nothing. Thread-safe.</summary>
/// <param name="readMetadata">Returns all committed metadata; null without a controller.</param>
internal sealed class SchemaFollower(NodeContext node, SchemaLog log, Func<Task<MetadataImage?>> readMetadata, ILoggingAdapter logger)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private Task _lastRound = Task.CompletedTask;
    private Task<string?>? _waitingRound;
    private SchemaLogReader? _reader;
    private volatile RegistryState? _state;
    private long _triedAt;

    /// <summary>Null until the log was read to its end once.</summary>
    public RegistryState? State => _state;

    /// <summary>The time since the last attempt to catch up has ended.</summary>
    public TimeSpan Age => node.Time.GetElapsedTime(Volatile.Read(ref _triedAt));

    /// <summary>Makes <see cref="State"/> show everything that was committed before the call. Returns why that failed, or null.</summary>
    /// <remarks>
    /// A round reads the log to its end once. A round that is already running may have asked the leader before this call, and so miss a
    /// commit. Therefore all callers that arrive meanwhile share the next round.
    /// </remarks>
    public Task<string?> CatchUpAsync()
    {
        lock (_lock)
        {
            if (_waitingRound is not null) return _waitingRound;
            _waitingRound = RunAfterAsync(_lastRound);
            _lastRound = _waitingRound;
            return _waitingRound;
        }
    }

    private async Task<string?> RunAfterAsync(Task previousRound)
    {
        await previousRound.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | Awaiting.Later);
        lock (_lock) _waitingRound = null;
        string? failure = await ReadAsync();
        Volatile.Write(ref _triedAt, node.Time.GetTimestamp());
        return failure;
    }

    private async Task<string?> ReadAsync()
    {
        MetadataImage? image = node.Metadata.Image;

        // Another node may have created the topic a moment ago.
        if (!image.Topics.ContainsKey(TopicNames.Schemas)) image = await readMetadata();
        if (image is null) return "the cluster has no controller";
        // After a restore or a take-over, the registry skips the ids that lost schemas may have had.
        int skippedIds = SchemasTopic.SkippedIds(image);
        if (image.Topics.TryGetValue(TopicNames.Schemas, out TopicImage? topic)) return await ReadAsync(topic, skippedIds);
        _state = new RegistryState(RegistryImage.Empty, Topic: null, End: 0);
        return null;
    }

    private async Task<string?> ReadAsync(TopicImage topic, int skippedIds)
    {
        if (_reader?.Topic != topic.Id.Value) _reader = new SchemaLogReader(topic.Id.Value, line => logger.Warning("{0}", line));
        LogLimiter progress = LogLimiter.ForProgress(node.Time, ProgressInterval);
        while (true)
        {
            SchemaPage page = await log.ReadAsync(new ReadSchemas(_reader.Topic, _reader.Next));
            if (page.Failure is not null) return page.Failure;
            bool hasReachedEnd = _reader.ApplyPage(page);
            if (hasReachedEnd) break;
            if (progress.Allows()) logger.Info("reading {0}: offset {1} of {2}", topic.Name, _reader.Next, page.End);
        }

        _state = new RegistryState(_reader.SetSkippedIds(skippedIds), topic, _reader.Next);
        return null;
    }
}
