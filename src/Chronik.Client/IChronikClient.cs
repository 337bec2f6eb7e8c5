namespace Chronik.Client;

/// <summary>Sends and schedules records, and reads and writes keys. Thread-safe: an application needs only one.</summary>
/// <remarks>
/// Strings are written as UTF-8, byte arrays unchanged, and other values as JSON. A write that you cancel may still take place.
/// </remarks>
public interface IChronikClient
{
    /// <summary>Writes a record, and completes when it is on disk. The client's own retries never write it twice.</summary>
    /// <param name="topic">The topic. If it is missing, the broker may create it.</param>
    /// <param name="value">The value. Null deletes the key from a compacted topic. Do not change a byte array during the call.</param>
    /// <param name="options">The key, the headers, and the time of delivery.</param>
    /// <exception cref="ChronikException">The write has failed. The exception says whether the record may be written.</exception>
    Task<RecordPosition> SendAsync<T>(string topic, T? value, SendOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Cancels a scheduled record. Also succeeds if no such record waits, for example because it was delivered.</summary>
    /// <param name="schedule">The topic that the record was sent to.</param>
    /// <param name="scheduleId">The record's <see cref="SendOptions.ScheduleId"/>.</param>
    /// <param name="key">The record's key, if it has one.</param>
    /// <exception cref="ChronikException">The cancellation has failed.</exception>
    Task CancelAsync(string schedule, string scheduleId, string? key = null, CancellationToken cancellationToken = default);

    /// <summary>Reads a key's last value from a topic with key.index. Sees all writes that have completed before.</summary>
    /// <returns>Null if the key is missing or deleted.</returns>
    /// <exception cref="ChronikException">The topic cannot be read, or the value is not a <typeparamref name="T"/>.</exception>
    Task<Versioned<T>?> GetAsync<T>(string topic, string key, CancellationToken cancellationToken = default);

    /// <summary>Reads a key's values from a topic with key.index: oldest first, one partition after the other.</summary>
    /// <param name="fromVersion">The first version to read. 0 also reads the values from before a deletion.</param>
    /// <exception cref="ChronikException">The topic cannot be read, or a value is not a <typeparamref name="T"/>.</exception>
    IAsyncEnumerable<Versioned<T>> GetHistoryAsync<T>(
        string topic, string key, long fromVersion = 1, CancellationToken cancellationToken = default);

    /// <summary>Writes a key's next value to a topic with key.index=versions, unless another writer was first.</summary>
    /// <param name="expectedVersion">The version that you have read; 0 for a new key.</param>
    /// <returns>The new version.</returns>
    /// <exception cref="VersionConflictException">The key has another version.</exception>
    /// <exception cref="ChronikException">The write has failed. The exception says whether the record may be written.</exception>
    Task<long> PutAsync<T>(string topic, string key, T value, long expectedVersion, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key from a topic with key.index=versions, unless another writer was first. Its version becomes 0.</summary>
    /// <param name="expectedVersion">The version that you have read.</param>
    /// <exception cref="VersionConflictException">The key has another version.</exception>
    /// <exception cref="ChronikException">The write has failed. The exception says whether the record may be written.</exception>
    Task DeleteAsync(string topic, string key, long expectedVersion, CancellationToken cancellationToken = default);
}
