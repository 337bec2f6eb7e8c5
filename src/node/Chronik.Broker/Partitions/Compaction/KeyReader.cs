using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Answers a read by key from a replica on this node, linearizably. Thread-safe.</summary>
/// <remarks>
/// Each request first has the leader confirm that the replica is current (ReadIndex). The key index then says where a key's records are.
/// With key.index=versions, a key's records are numbered from 1: these are its versions. A long answer comes in pages, one per request.
/// The simulator runs this class, so no await uses ConfigureAwait(false), which would leave the simulator's thread.
/// <see cref="Awaiting.Later"/> frees the caller's thread before the disk is read.
/// </remarks>
internal static class KeyReader
{
    private const int RecordsMax = 2_000;
    private const int QuestionsMax = 1_000;
    private const int KeysMax = 100_000; // Each page of keys passes over the whole index, so these pages are long.

    /// <summary>The index follows a commit within moments. After these attempts, the client is told to ask again.</summary>
    private const int IndexAttempts = 20;

    private static readonly TimeSpan IndexRetryDelay = TimeSpan.FromMilliseconds(2);

    /// <param name="reserve">Waits for memory. It comes after the confirmation, so that a partition without a leader holds none.</param>
    public static async Task<ReadKeyResponse> ReadAsync(
        ReadKeyRequest body, Partition partition, MetadataImage image, TimeProvider time, Func<long, Task> reserve)
    {
        if (!image.Topics.TryGetValue(body.Topic, out TopicImage? topic)) return Refused(KafkaError.NotLeaderOrFollower, null);
        KeyIndexMode mode = KeyIndexConfigs.ModeOf(topic.Configs);
        if (mode == KeyIndexMode.Off)
            return Refused(KafkaError.InvalidConfig, $"it has no key index. `chronik topic config {topic.Name} key.index=on` adds one");
        // FromVersion 0 sets no lower limit, and 1 is a key's first version. Neither skips a record, so they need no versions.
        if (body.FromVersion > 1 && mode != KeyIndexMode.Versions)
            return Refused(KafkaError.InvalidRequest, "only a topic with key.index=versions has versions");
        if (!await partition.ConfirmReadAsync().ConfigureAwait(Awaiting.Later)) return Refused(KafkaError.LeaderNotAvailable, null);
        await reserve(KeyRead.PageBytes);
        long fromVersion = mode == KeyIndexMode.Versions ? body.FromVersion : 0;
        KeyQuery query = new(body.Key, body.FromOffset, fromVersion, Math.Clamp(body.MaxRecords, 1, RecordsMax));
        (KeyRead? read, KafkaError error, string? message) = await RunQueryAsync(partition, partition.PublishedView, query, time);
        if (read is null) return Refused(error, message);
        return new ReadKeyResponse
        {
            HasVersions = mode == KeyIndexMode.Versions,
            KeyVersion = read.Version,
            EndOffset = read.End.Value,
            NextOffset = read.Next.Value,
            Batches = read.Batches,
        };
    }

    /// <summary>
    /// Answers a request with several queries, which the protocol calls questions. It answers them in order until the response is about one
    /// page long, and leaves the rest unanswered. One confirmation by the leader serves them all.
    /// </summary>
    public static async Task<ReadKeysResponse> ReadAsync(
        ReadKeysRequest body, Partition partition, MetadataImage image, TimeProvider time, Func<long, Task> reserve)
    {
        if (!image.Topics.TryGetValue(body.Topic, out TopicImage? topic)) return RefusedAll(KafkaError.NotLeaderOrFollower, null);
        if (KeyIndexConfigs.ModeOf(topic.Configs) != KeyIndexMode.Versions)
            return RefusedAll(KafkaError.InvalidConfig, "it does not have key.index=versions");
        if (body.Questions.Find(question => !Enum.IsDefined((KeyQueryKind)question.Kind)) is { } unknown)
            return RefusedAll(KafkaError.InvalidRequest, $"a question has the unknown kind {unknown.Kind}");
        if (!await partition.ConfirmReadAsync().ConfigureAwait(Awaiting.Later)) return RefusedAll(KafkaError.LeaderNotAvailable, null);
        await reserve(KeyRead.PageBytes);
        PartitionView view = partition.PublishedView;
        ReadKeysResponse response = new();
        long answerBytes = 0;
        long scannedLogBytes = 0;
        foreach (ReadKeysRequest.Question question in body.Questions.Take(QuestionsMax))
        {
            KeyQueryKind kind = (KeyQueryKind)question.Kind;
            bool listsAllKeys = kind == KeyQueryKind.AllKeys;
            KeyQuery query = new(question.Key, question.FromOffset, question.FromVersion, listsAllKeys ? KeysMax : RecordsMax, kind);
            (KeyRead? read, KafkaError error, string? message) = await RunQueryAsync(partition, view, query, time, body.Header);
            // An error is reported only for the first question. A later error just ends the response early.
            if (read is null) return response.Answers.Count > 0 ? response : RefusedAll(error, message);
            response.Answers.Add(AnswerOf(read));
            answerBytes += read.Batches.Length;
            scannedLogBytes += read.ReadBytes;
            if (listsAllKeys || answerBytes >= KeyRead.PageBytes || scannedLogBytes >= KeyRead.ReadBytesMax) break;
        }

        return response;
    }

    public static ReadKeyResponse Refused(KafkaError error, string? message) => new() { ErrorCode = (short)error, ErrorMessage = message };

    public static ReadKeysResponse RefusedAll(KafkaError error, string? message) =>
        new() { ErrorCode = (short)error, ErrorMessage = message };

    private static ReadKeysResponse.Answer AnswerOf(KeyRead read) => new()
    {
        KeyVersion = read.Version,
        DeletedTo = read.DeletedTo,
        EndOffset = read.End.Value,
        NextOffset = read.Next.Value,
        Batches = read.Batches,
    };

    /// <summary>Reads one page. Tries again while the key index lags behind the view.</summary>
    private static async ValueTask<QueryResult> RunQueryAsync(
        Partition partition, PartitionView view, KeyQuery query, TimeProvider time, string? header = null)
    {
        try
        {
            if (query.Kind == KeyQueryKind.Header) return new(ReadByHeader(view, query, header), KafkaError.None, null);
            for (int attempt = 0; attempt < IndexAttempts && view.Keys is { } index; attempt++)
            {
                if (KeyRead.From(view, index, query) is { } read) return new(read, KafkaError.None, null);
                await Task.Delay(IndexRetryDelay, time);
            }

            string state = view.Keys?.Problem ?? $"it is at offset {view.Keys?.End.Value ?? 0} of {view.LastStableOffset}";
            return new(null, KafkaError.OffsetNotAvailable, $"the key index is not complete: {state}");
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            if (failure is StorageException { IsDamage: true }) partition.ReportDamage(failure.Message);
            return new(null, KafkaError.KafkaStorageError, null);
        }
        catch (ProtocolException failure)
        {
            return new(null, KafkaError.MessageTooLarge, failure.Message);
        }
    }

    /// <summary>
    /// Finds records by the value of a header. If no index covers that header and offset, the result is an empty page that ends at the
    /// requested offset. The client then reads the log with ordinary fetches, instead of waiting for an index.
    /// </summary>
    private static KeyRead ReadByHeader(PartitionView view, in KeyQuery query, string? header)
    {
        KafkaOffset from = new(Math.Max(0, query.FromOffset));
        KeyIndex? index = view.HeaderValues?.Header == header && from >= view.LogStartOffset ? view.HeaderValues : null;
        if (index is not null && KeyRead.From(view, index, query) is { } read) return read;
        return new KeyRead(Version: 0, DeletedTo: 0, End: from, Next: from, Batches: default, ReadBytes: 0);
    }

    /// <param name="Read">Null after an error.</param>
    private readonly record struct QueryResult(KeyRead? Read, KafkaError Error, string? Message);
}
