using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Answers a read by key from a replica on this node, linearizably. Thread-safe.</summary>
/// <remarks>The simulator runs this class, so it awaits without ConfigureAwait(false).</remarks>
internal static class KeyReader
{
    private const int RecordsMax = 2_000;

    /// <summary>The index follows a commit within moments. After these attempts, the client is told to ask again.</summary>
    private const int Attempts = 20;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);

    public static async Task<ReadKeyResponse> ReadAsync(ReadKeyRequest body, Partition partition, MetadataImage image, TimeProvider time)
    {
        if (!image.Topics.TryGetValue(body.Topic, out TopicImage? topic)) return Refused(KafkaError.NotLeaderOrFollower, null);
        KeyIndexMode mode = KeyIndexConfigs.ModeOf(topic.Configs);
        if (mode == KeyIndexMode.Off)
            return Refused(KafkaError.InvalidConfig, $"it has no key index. `chronik topic config {topic.Name} key.index=on` adds one");
        if (body.FromVersion > 1 && mode != KeyIndexMode.Versions)
            return Refused(KafkaError.InvalidRequest, "only a topic with key.index=versions has versions");
        if (!await partition.ConfirmReadAsync().ConfigureAwait(Awaiting.Later)) return Refused(KafkaError.LeaderNotAvailable, null);
        long fromVersion = mode == KeyIndexMode.Versions ? body.FromVersion : 0;
        try
        {
            KeyQuery query = new(body.Key, body.FromOffset, fromVersion, Math.Clamp(body.MaxRecords, 1, RecordsMax));
            return await ReadAsync(partition.Published, query, time);
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            if (failure is StorageException { IsDamage: true }) partition.ReportDamage(failure.Message);
            return Refused(KafkaError.KafkaStorageError, null);
        }
        catch (ProtocolException failure)
        {
            return Refused(KafkaError.MessageTooLarge, failure.Message);
        }
    }

    public static ReadKeyResponse Refused(KafkaError error, string? message) => new() { ErrorCode = (short)error, ErrorMessage = message };

    private static async Task<ReadKeyResponse> ReadAsync(PartitionView view, KeyQuery query, TimeProvider time)
    {
        for (int attempt = 0; attempt < Attempts && view.Keys is { } index; attempt++)
        {
            if (KeyRead.From(view, index, query) is { } read)
            {
                return new ReadKeyResponse
                {
                    HasVersions = view.Config.KeyIndex == KeyIndexMode.Versions,
                    KeyVersion = read.Version,
                    EndOffset = read.End.Value,
                    NextOffset = read.Next.Value,
                    Batches = read.Batches,
                };
            }

            await Task.Delay(Pause, time);
        }

        string state = view.Keys?.Problem ?? $"it is at offset {view.Keys?.End.Value ?? 0} of {view.LastStableOffset}";
        return Refused(KafkaError.OffsetNotAvailable, $"the key index is not complete: {state}");
    }
}
