using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Handlers;

/// <summary>ReadKey, which is Chronik's own: a key's last record or its history, linearizably, from any replica.</summary>
internal sealed class ReadKeyHandler(GatewayServices services) : ApiHandler<ReadKeyRequest, ReadKeyResponse>(services, ApiKey.ReadKey)
{
    private const int RecordsMax = 2_000;

    /// <summary>The index follows a commit within moments. After these attempts, the client is told to ask again.</summary>
    private const int Attempts = 20;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);

    public override bool IsAdvertised => false;

    protected override void Authorize(ReadKeyRequest body, RequestAccess<ReadKeyResponse> access) =>
        access.Require(AclOperation.Read, AclResource.Topic(body.Topic));

    protected override async ValueTask<ReadKeyResponse> HandleAsync(ReadKeyRequest body, Request request)
    {
        (Partition? partition, KafkaError error) = Services.Node.FindHere(body.Topic, body.Partition);
        if (partition is null) return Refused(error, null);
        if (!Services.Node.Metadata.Topics.TryGetValue(body.Topic, out TopicImage? topic))
            return Refused(KafkaError.NotLeaderOrFollower, null);
        KeyIndexMode mode = KeyIndexConfigs.ModeOf(topic.Configs);
        if (mode == KeyIndexMode.Off)
            return Refused(KafkaError.InvalidConfig, $"it has no key index. `chronik topic config {topic.Name} key.index=on` adds one");
        if (body.FromVersion > 1 && mode != KeyIndexMode.Versions)
            return Refused(KafkaError.InvalidRequest, "only a topic with key.index=versions has versions");
        if (!await partition.ConfirmReadAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding))
            return Refused(KafkaError.LeaderNotAvailable, null);
        long fromVersion = mode == KeyIndexMode.Versions ? body.FromVersion : 0;
        try
        {
            KeyQuery query = new(body.Key, body.FromOffset, fromVersion, Math.Clamp(body.MaxRecords, 1, RecordsMax));
            return await ReadAsync(partition.Published, query).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            if (failure is StorageException { IsDamage: true }) partition.ReportDamage(failure.Message);
            return Refused(KafkaError.KafkaStorageError, null);
        }
    }

    protected override ReadKeyResponse Failure(ReadKeyRequest body, Request request, KafkaError error) => Refused(error, null);

    private static ReadKeyResponse Refused(KafkaError error, string? message) => new() { ErrorCode = (short)error, ErrorMessage = message };

    private async Task<ReadKeyResponse> ReadAsync(PartitionView view, KeyQuery query)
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

            await Task.Delay(Pause, Services.Time).ConfigureAwait(false);
        }

        string state = view.Keys?.Problem ?? $"it is at offset {view.Keys?.End.Value ?? 0} of {view.LastStableOffset}";
        return Refused(KafkaError.OffsetNotAvailable, $"the key index is not complete: {state}");
    }
}
