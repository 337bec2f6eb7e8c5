using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Fetch;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Handlers;

/// <summary>ListOffsets: the start and end of a partition, and offsets by timestamp, exact to the record.</summary>
internal sealed class ListOffsetsHandler(GatewayServices services)
    : ApiHandler<ListOffsetsRequest, ListOffsetsResponse>(services, ApiKey.ListOffsets)
{
    // Special timestamps of a request. Each asks for a certain offset instead of a search by time.
    private const long Latest = -1;
    private const long Earliest = -2;
    private const long MaxTimestamp = -3;
    private const long EarliestLocal = -4;
    private const long LatestTiered = -5;
    private const long EarliestPendingUpload = -6;

    // For answers that are not a record.
    private const long NoTimestamp = -1;

    protected override void Authorize(ListOffsetsRequest body, RequestAccess<ListOffsetsResponse> access) => access.Filter(
        body.Topics, AclOperation.Describe, topic => AclResource.Topic(topic.Name),
        (answer, topic, error) => answer.Topics.Add(Refused(topic, error)));

    protected override ValueTask<ListOffsetsResponse> HandleAsync(ListOffsetsRequest body, Request request)
    {
        // A search by time may read the disk, and must not block the connection's thread.
        bool searches = body.Topics.Exists(topic => topic.Partitions.Exists(p => p.Timestamp >= 0 || p.Timestamp == MaxTimestamp));
        return new ValueTask<ListOffsetsResponse>(
            searches ? Task.Run(() => AnswerAsync(body, request.Version)) : AnswerAsync(body, request.Version));
    }

    protected override ListOffsetsResponse Failure(ListOffsetsRequest body, Request request, KafkaError error) =>
        new() { Topics = body.Topics.ConvertAll(topic => Refused(topic, error)) };

    private async Task<ListOffsetsResponse> AnswerAsync(ListOffsetsRequest body, short version)
    {
        ListOffsetsResponse response = new() { Topics = new List<ListOffsetsResponse.ListOffsetsTopicResponse>(body.Topics.Count) };
        HashSet<TopicPartition> seen = new();
        foreach (ListOffsetsRequest.ListOffsetsTopic topic in body.Topics)
        {
            ListOffsetsResponse.ListOffsetsTopicResponse answered = new() { Name = topic.Name };
            foreach (ListOffsetsRequest.ListOffsetsPartition partition in topic.Partitions)
            {
                answered.Partitions.Add(seen.Add(new TopicPartition(topic.Name, partition.PartitionIndex))
                    ? await FindAsync(topic.Name, partition, body.IsolationLevel, version).ConfigureAwait(false)
                    : Refused(partition, KafkaError.InvalidRequest));
            }

            response.Topics.Add(answered);
        }

        return response;
    }

    private async ValueTask<ListOffsetsResponse.ListOffsetsPartitionResponse> FindAsync(
        string topic, ListOffsetsRequest.ListOffsetsPartition asked, sbyte isolation, short version)
    {
        if (!IsKnown(asked.Timestamp, version)) return Refused(asked, KafkaError.UnsupportedVersion);
        (Partition? partition, KafkaError error) = Services.Node.FindLocalPartition(topic, asked.PartitionIndex);
        if (partition is null) return Refused(asked, error);
        PartitionView view = partition.View;
        error = view.CheckLeader(asked.CurrentLeaderEpoch);

        // A new leader does not know its high watermark until it has committed an entry of its own term. It must not return an old one.
        if (error == KafkaError.NotLeaderOrFollower && !view.Leader.IsSome)
            error = version >= 5 ? KafkaError.OffsetNotAvailable : KafkaError.LeaderNotAvailable;
        if (error != KafkaError.None) return Refused(asked, error);

        KafkaOffset end = EndOf(view, readsCommitted: isolation == FetchOperation.ReadCommitted);
        switch (asked.Timestamp)
        {
            case Latest:
                return Found(asked, end, NoTimestamp, view.Epoch);
            case Earliest:
                return Found(asked, view.LogStartOffset, NoTimestamp, EpochAt(view, view.LogStartOffset));
            case EarliestLocal:
                KafkaOffset local = view.Log.LogStartOffset > view.LogStartOffset ? view.Log.LogStartOffset : view.LogStartOffset;
                return Found(asked, local, NoTimestamp, EpochAt(view, local));
            case LatestTiered when view.Remote.Listed is [.., { } newest]:
                KafkaOffset last = new(newest.Next.Value - 1);
                return Found(asked, last, NoTimestamp, EpochAt(view, last));
            case EarliestPendingUpload when FirstOffsetToUpload(view) is { } pending:
                return Found(asked, pending, NoTimestamp, EpochAt(view, pending));
            case LatestTiered or EarliestPendingUpload:
                return Found(asked, KafkaOffset.Unknown, NoTimestamp, LeaderEpoch.Unknown);
        }

        try
        {
            TimestampLookup lookup = new(partition, Services.Node.RemoteReader, end);
            TimestampedOffset? match = await (asked.Timestamp == MaxTimestamp
                ? lookup.FindLargestAsync() : lookup.FindAsync(asked.Timestamp)).ConfigureAwait(false);
            return match is { } found
                ? Found(asked, found.Offset, found.TimestampMs, found.Epoch)
                : Found(asked, KafkaOffset.Unknown, NoTimestamp, LeaderEpoch.Unknown);
        }
        catch (StorageException damage) when (damage.IsDamage)
        {
            partition.ReportDamage(damage.Message); // Another replica can lead and answer; the other partitions are answered now.
            return Refused(asked, KafkaError.KafkaStorageError);
        }
        catch (ObjectStoreException)
        {
            return Refused(asked, KafkaError.KafkaStorageError); // The reason was logged; clients retry.
        }
    }

    /// <summary>The end of the partition for a consumer. The "shown" ends leave out a jump until a record follows the jump.</summary>
    private static KafkaOffset EndOf(PartitionView view, bool readsCommitted) => readsCommitted ? view.ShownStableEnd() : view.ShownEnd();

    // At the log's end, the next batch will have the leader's own epoch.
    private static LeaderEpoch EpochAt(PartitionView view, KafkaOffset offset) =>
        offset == view.LogEndOffset ? view.Epoch : view.Epochs.EpochAt(offset);

    // The first offset that is not in the object store yet; null when all are.
    private static KafkaOffset? FirstOffsetToUpload(PartitionView view)
    {
        KafkaOffset next = view.Remote.End > view.LogStartOffset ? view.Remote.End : view.LogStartOffset;
        return view.Config.IsRemote && next < view.HighWatermark ? next : null;
    }

    // Kafka added these special timestamps one by one. Older versions must refuse them, not search for them.
    private static bool IsKnown(long timestamp, short version) => timestamp switch
    {
        >= Earliest => true,
        MaxTimestamp => version >= 7,
        EarliestLocal => version >= 8,
        LatestTiered => version >= 9,
        EarliestPendingUpload => version >= 11,
        _ => false,
    };

    private static ListOffsetsResponse.ListOffsetsPartitionResponse Found(
        ListOffsetsRequest.ListOffsetsPartition asked, KafkaOffset offset, long timestampMs, LeaderEpoch epoch) =>
        new() { PartitionIndex = asked.PartitionIndex, Offset = offset.Value, Timestamp = timestampMs, LeaderEpoch = epoch.Value };

    private static ListOffsetsResponse.ListOffsetsTopicResponse Refused(ListOffsetsRequest.ListOffsetsTopic topic, KafkaError error) =>
        new() { Name = topic.Name, Partitions = topic.Partitions.ConvertAll(partition => Refused(partition, error)) };

    private static ListOffsetsResponse.ListOffsetsPartitionResponse Refused(
        ListOffsetsRequest.ListOffsetsPartition asked, KafkaError error) =>
        new() { PartitionIndex = asked.PartitionIndex, ErrorCode = (short)error };
}
