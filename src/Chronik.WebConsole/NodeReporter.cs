using System.Diagnostics;
using System.Text.Json;
using Chronik.Broker;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Gateway;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Server.Page;

/// <summary>Answers questions of the cluster's page about this node. The page may be open on any node.</summary>
internal sealed class NodeReporter(
    ChronikHost host, ChronikNode node, NodeStorage storage, GatewayMetrics gateway, Samples samples, ClusterSamples heard)
{
    /// <summary>The most partitions or groups of one answer.</summary>
    public const int Most = 500;

    private const int TransfersMax = 100;

    private static readonly Lazy<DateTime> StartTime = new(() => Process.GetCurrentProcess().StartTime);

    /// <summary>Answers a question. Ignores parts of it that only newer versions know.</summary>
    public async Task<JsonElement> AnswerAsync(JsonElement question)
    {
        NodeQuestion asked = question.Deserialize(PageJson.Default.NodeQuestion) ?? throw new JsonException("there is no question");
        int most = Math.Clamp(asked.Most, 0, Most);
        NodeAnswer answer = asked.About switch
        {
            NodeQuestion.Self => new NodeAnswer { Self = Self(asked.Newest ?? Samples.Count) },
            NodeQuestion.Heard => new NodeAnswer { Heard = heard.Tell() },
            NodeQuestion.Partitions => new NodeAnswer { Partitions = Partitions(asked, most) },
            NodeQuestion.Groups => new NodeAnswer { Groups = await host.Page!.OwnGroups.AnswerAsync(asked).ConfigureAwait(false) },
            NodeQuestion.Logs => new NodeAnswer
            {
                Logs = await Task.Run(() => ClusterLogs.OfNode(node, asked.Topics, asked.After ?? "")).ConfigureAwait(false),
            },
            NodeQuestion.Relay when asked.Piece is { } piece =>
                new NodeAnswer { Relayed = await host.Api!.Relays.ServeAsync(piece).ConfigureAwait(false) },
            _ => new NodeAnswer(),
        };
        return JsonSerializer.SerializeToElement(answer, PageJson.Default.NodeAnswer);
    }

    private NodeReport Self(int newest)
    {
        StorageStatus status = node.Storage;
        CompactionReport compaction = node.Compaction;
        return new NodeReport
        {
            Version = typeof(NodeReporter).Assembly.GetName().Version?.ToString(3) ?? "",
            UptimeSeconds = (long)(DateTime.Now - StartTime.Value).TotalSeconds,
            Clock = DateTimeOffset.UtcNow.ToUnixTimeSeconds(),
            Problem = host.WhyNotReady ?? host.Remark ?? node.DiskProblem,
            Directory = status.DataDirectory,
            DiskTotal = status.TotalBytes,
            DiskFree = status.FreeBytes,
            WalBytes = storage.Wal.SizeBytes,
            Compaction = new CompactionNote(
                compaction.DirtyBytes, compaction.Running?.ToString(), compaction.Last?.ToString(),
                compaction.LastEnd?.ToUnixTimeSeconds()),
            CertificateDays = host.Certificates.Select(certificate => (int?)Math.Floor(certificate.DaysLeft)).Min(),
            Connections = gateway.Connections,
            Replicas = node.Replicas.All,
            Leading = node.Replicas.Led,
            Samples = samples.Series.Newest(Math.Max(0, newest)),
            Transfers =
            [
                .. node.SnapshotTransfers.Take(TransfersMax).Select(one => new TransferReport(
                    one.Partition.ToString(), one.Peer.Value, one.IsSending, one.IsWaiting, one.BytesDone, one.BytesTotal,
                    one.Remaining?.TotalSeconds)),
            ],
        };
    }

    private IReadOnlyList<LedReport> Partitions(NodeQuestion asked, int most)
    {
        IEnumerable<LedPartition> found = asked.Keys is { } keys
            ? keys.Take(most).Select(key => node.DescribeLed(new PartitionId(new TopicId(key.Topic), key.Partition))).OfType<LedPartition>()
            : node.FindLed(most, asked.Order == "size" ? PartitionOrder.Size : PartitionOrder.Lag, asked.Filter);
        return
        [
            .. found.Select(led => new LedReport(
                led.Group.Topic.Value, led.Name.Topic, led.Name.Partition, led.LogStartOffset.Value, led.HighWatermark.Value, led.SizeBytes,
                [.. led.Followers.Select(follower => new FollowerReport(follower.Node.Value, follower.Records))])),
        ];
    }
}
