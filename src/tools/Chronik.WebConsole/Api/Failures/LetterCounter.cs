using System.Collections.Concurrent;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>
/// Counts the open letters that one caller may read. Counting reads the letters, so it works in short rounds, and skips topics that
/// are empty or were just counted. Only one round may run at a time.
/// </summary>
/// <remarks>
/// An open letter is a dead letter that was neither sent back nor dismissed. An extent is a fingerprint of a topic's offsets. Each count is
/// stored with the extent at that time, so a different extent shows that the count is outdated.
/// </remarks>
internal sealed class LetterCounter(ConsoleApi api, HttpCaller caller)
{
    private const int RoundMs = 1_000;
    private const int PauseFactor = 20; // After a count, a topic pauses for this many times as long as the count took.
    private const int PauseMaxMs = 60_000;

    private readonly ConcurrentDictionary<string, Counted> _counted = new();
    private volatile Dictionary<string, Extent?>? _extents;

    /// <summary>The last count of each topic that has one.</summary>
    public IEnumerable<OpenLetters> Counts => _counted.Values.Select(one => one.Letters).OfType<OpenLetters>();

    public bool IsComplete => _extents?.Keys.All(IsFullyCounted) == true;

    /// <summary>False if the topic may have letters that its count lacks.</summary>
    public bool IsFullyCounted(string topic)
    {
        if (_extents?.GetValueOrDefault(topic) is not { } current) return false;
        return current.IsEmpty || _counted.GetValueOrDefault(topic)?.Extent == current;
    }

    /// <returns>How many topics were due.</returns>
    public async Task<int> RunRoundAsync()
    {
        Dictionary<string, Extent?> extents = await ExtentsAsync();
        _extents = extents;
        foreach (string topic in _counted.Keys)
            if (!extents.TryGetValue(topic, out Extent? extent) || extent is { IsEmpty: true }) _counted.TryRemove(topic, out _);
        string[] due =
        [
            .. extents.Keys.Where(topic => extents[topic] is { IsEmpty: false } && IsDue(topic))
                .OrderBy(topic => _counted.GetValueOrDefault(topic)?.NextCountAtMs),
        ];
        using KafkaCluster cluster = api.Connect(caller.Client, ApiCall.ReadTimeout, CancellationToken.None);
        long endMs = Environment.TickCount64 + RoundMs;
        foreach (string topic in due.TakeWhile(_ => Environment.TickCount64 < endMs)) await CountAsync(cluster, topic, extents[topic]);
        return due.Length;
    }

    /// <summary>
    /// True if the topic's pause has ended. Handling a letter changes neither a count of 0 nor a count that includes handled letters (which
    /// has a <c>Doubt</c>). So these counts pause longer while the extent stays the same.
    /// </summary>
    private bool IsDue(string topic)
    {
        if (_counted.GetValueOrDefault(topic) is not { } last) return true;
        bool isStable = IsFullyCounted(topic) && last.Letters is { Count: 0 } or { Doubt: not null };
        return Environment.TickCount64 >= last.NextCountAtMs + (isStable ? PauseMaxMs : 0);
    }

    private async Task CountAsync(KafkaCluster cluster, string topic, Extent? extent)
    {
        long beganMs = Environment.TickCount64;
        OpenLetters? letters = _counted.GetValueOrDefault(topic)?.Letters;
        try
        {
            letters = await OpenLetters.CountAsync(cluster, topic);
        }
        catch (Exception e) when (ApiException.Of(e) is not null)
        {
            extent = null; // The old count stays, so that a failover does not hide letters.
        }

        long nowMs = Environment.TickCount64;
        _counted[topic] = new(letters, extent, nowMs + Math.Min(PauseMaxMs, PauseFactor * (nowMs - beganMs)));
    }

    /// <summary>The extent of a topic is null if one of its leaders did not answer.</summary>
    private async Task<Dictionary<string, Extent?>> ExtentsAsync()
    {
        TopicImage[] topics =
        [
            .. api.Node.Metadata.Topics.Values
                .Where(topic => DeadLetterConfigs.Consents(topic) && caller.May(AclOperation.Read, AclResourceType.Topic, topic.Name)),
        ];
        Dictionary<string, LogFigures?[]> logs = await ClusterLogs.CollectAsync(api.Node, [.. topics.Select(topic => topic.Name)]);
        return topics.ToDictionary(topic => topic.Name, topic => Extent.Of(topic.Id, logs.GetValueOrDefault(topic.Name)));
    }

    /// <summary>The sums of a topic's first and last offsets. They change whenever a letter arrives or expires.</summary>
    private sealed record Extent(TopicId Id, long Starts, long Ends)
    {
        public bool IsEmpty => Starts == Ends;

        public static Extent? Of(TopicId id, LogFigures?[]? logs) =>
            (logs.Sum(log => log.Start), logs.Sum(log => log.End)) is (long starts, long ends) ? new(id, starts, ends) : null;
    }

    private sealed record Counted(OpenLetters? Letters, Extent? Extent, long NextCountAtMs);
}
