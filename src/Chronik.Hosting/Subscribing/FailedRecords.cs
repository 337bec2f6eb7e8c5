using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>
/// Counts how often an actor has failed with its subscription's current record. A restart of the actor also replaces the subscription, so
/// neither can keep the count. Thread-safe.
/// </summary>
internal sealed class FailedRecords
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<(string Group, string Topic, int Partition), Failure> _failures = new();

    /// <param name="cause">Null if it is unknown.</param>
    public void Add(string group, string topic, ReadRecord record, Exception? cause) => _failures[(group, topic, record.Partition)] =
        new(record.Offset, CountOf(group, topic, record) + 1, cause);

    public int CountOf(string group, string topic, ReadRecord record) => Find(group, topic, record)?.Times ?? 0;

    public Exception? CauseOf(string group, string topic, ReadRecord record) => Find(group, topic, record)?.Cause;

    /// <summary>Forgets a record that was processed.</summary>
    public void Remove(string group, string topic, ReadRecord record) => _failures.TryRemove((group, topic, record.Partition), out _);

    /// <summary>How long to wait before the record is sent again: 1 s, then twice as long each time, up to 1 min.</summary>
    public static TimeSpan PauseAfter(int failures) => ExponentialBackoff.After(failures, TimeSpan.FromSeconds(1), LongestPause);

    private Failure? Find(string group, string topic, ReadRecord record) =>
        _failures.TryGetValue((group, topic, record.Partition), out Failure? last) && last.Offset == record.Offset ? last : null;

    private sealed record Failure(long Offset, int Times, Exception? Cause);
}

/// <summary>Asks a producer to write a record that could not be processed, with its original key and value.</summary>
/// <param name="Headers">The application's headers, and those that name the record's origin.</param>
internal sealed record FailedRecord(byte[]? Key, byte[]? Value, IReadOnlyList<RecordHeader> Headers) : IProduce<byte[]>
{
    private const int CauseMax = 500; // An exception may quote the whole record, and the letter must still fit into its topic.

    public DateTimeOffset? Timestamp => null;

    public ActivityContext TraceContext => default;

    public static FailedRecord Of(string topic, ReadRecord record) => new(record.Key, record.Value,
    [
        RecordHeader.Of(SubscriptionHeaders.Topic, topic),
        RecordHeader.Of(SubscriptionHeaders.Partition, record.Partition.ToString(CultureInfo.InvariantCulture)),
        RecordHeader.Of(SubscriptionHeaders.Offset, record.Offset.ToString(CultureInfo.InvariantCulture)),
        .. record.Headers.Where(header => !header.Key.StartsWith(SubscriptionHeaders.Prefix, StringComparison.Ordinal))
            .Select(header => new RecordHeader(header.Key, header.Value)),
    ]);

    public FailedRecord WithCause(string group, int attempts, string cause) => new(Key, Value,
    [
        .. Headers,
        RecordHeader.Of(SubscriptionHeaders.Group, group),
        RecordHeader.Of(SubscriptionHeaders.Attempts, attempts.ToString(CultureInfo.InvariantCulture)),
        new(SubscriptionHeaders.Error, Encoding.UTF8.GetBytes(cause, 0, Math.Min(cause.Length, CauseMax))), // May cut a rune.
    ]);

    public ValueTask<byte[]?> SerializeAsync(RecordFormat format, RecordContext part) => new(part.IsKey ? Key : Value);
}
