using Chronik.Broker;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeLogDirs: the size of each partition, and the free space of the disk (KIP-113, KIP-827).</summary>
internal sealed class DescribeLogDirsHandler(GatewayServices services)
    : ApiHandler<DescribeLogDirsRequest, DescribeLogDirsResponse>(services, ApiKey.DescribeLogDirs)
{
    protected override void Authorize(DescribeLogDirsRequest body, RequestAccess<DescribeLogDirsResponse> access)
    {
        // A refusal must not name the folder, as Failure does. Versions before 3 have no field for the error, and get an empty answer.
        if (!access.Allows(AclOperation.Describe, AclResource.Cluster))
            access.Refuse(new DescribeLogDirsResponse { ErrorCode = (short)KafkaError.ClusterAuthorizationFailed });
    }

    protected override ValueTask<DescribeLogDirsResponse> HandleAsync(DescribeLogDirsRequest body, Request request)
    {
        StorageStatus storage = Services.Node.Storage;
        DescribeLogDirsResponse.DescribeLogDirsResult folder = new()
        {
            LogDir = storage.DataDirectory,
            ErrorCode = (short)(storage.Failure is null ? KafkaError.None : KafkaError.KafkaStorageError),
            TotalBytes = storage.TotalBytes,
            UsableBytes = storage.FreeBytes,
        };
        MetadataImage image = Services.Node.Metadata;
        if (body.Topics is null)
        {
            foreach (TopicImage topic in image.Topics.Values) Add(folder, topic.Name, Enumerable.Range(0, topic.Partitions.Length));
        }
        else
        {
            foreach (DescribeLogDirsRequest.DescribableLogDirTopic topic in body.Topics)
                Add(folder, topic.Topic, topic.Partitions.Distinct());
        }

        return new(new DescribeLogDirsResponse { Results = [folder] });
    }

    protected override DescribeLogDirsResponse Failure(DescribeLogDirsRequest body, Request request, KafkaError error) =>
        new() { ErrorCode = (short)error, Results = [new() { ErrorCode = (short)error, LogDir = Services.Node.Storage.DataDirectory }] };

    // Leaves out partitions that have no replica here: the client asks every broker.
    private void Add(DescribeLogDirsResponse.DescribeLogDirsResult folder, string topic, IEnumerable<int> partitions)
    {
        if (topic == TopicNames.ClusterMetadata) return;
        DescribeLogDirsResponse.DescribeLogDirsTopic described = new() { Name = topic };
        foreach (int index in partitions)
            if (Services.Node.Find(new TopicPartition(topic, index)) is { } partition)
                described.Partitions.Add(new() { PartitionIndex = index, PartitionSize = partition.View.Log.SizeBytes });
        if (described.Partitions.Count > 0) folder.Topics.Add(described);
    }
}
