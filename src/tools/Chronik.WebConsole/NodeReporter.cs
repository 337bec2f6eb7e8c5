using System.Diagnostics;
using System.Text.Json;
using Chronik.Broker;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>Answers requests of the console about this node. The console may be open on any node.</summary>
internal sealed class NodeReporter(ConsoleHost host, NodeConsole console, Samples samples, ClusterSamples clusterSamples)
{
    private const int TransfersMax = 100;
    private const string HttpEndpoint = "HTTP";

    private static readonly TimeSpan SelfTimeout = TimeSpan.FromSeconds(5);
    private static readonly Lazy<DateTime> StartTime = new(() => Process.GetCurrentProcess().StartTime);

    private readonly ChronikNode _node = host.Node;

    /// <summary>Answers a request. Ignores parts of it that only newer versions know.</summary>
    public async Task<JsonElement> AnswerAsync(JsonElement json)
    {
        NodeRequest request = json.Deserialize(StatusJson.Default.NodeRequest) ?? throw new JsonException("there is no request");
        if (request.About == UnreadRecords.RequestSubject) return await UnreadRecords.AnswerAsync(_node, json).ConfigureAwait(false);
        if (request.About == HoldReports.RequestSubject)
            return await HoldReports.AnswerAsync(_node, host.GatewayMetrics.Notes, json).ConfigureAwait(false);
        int most = Math.Clamp(request.Most, 0, NodeAnswer.RowsMax);
        NodeAnswer answer = request.About switch
        {
            NodeRequest.Self => new NodeAnswer { Self = await SelfAsync(request.Newest ?? Samples.Count).ConfigureAwait(false) },
            NodeRequest.Heard => new NodeAnswer { Heard = clusterSamples.ExportSamples() },
            NodeRequest.Partitions => new NodeAnswer { Partitions = Partitions(request, most) },
            NodeRequest.Groups =>
                new NodeAnswer { Groups = await console.View.OwnGroups.AnswerAsync(request.After ?? "").ConfigureAwait(false) },
            NodeRequest.Logs => new NodeAnswer
            {
                Logs = await Task.Run(() => ClusterLogs.OfNode(_node, request.Topics, request.After ?? "")).ConfigureAwait(false),
            },
            NodeRequest.Blocked => new NodeAnswer { Blocked = await BlockedList.OfNodeAsync(_node).ConfigureAwait(false) },
            NodeRequest.AbandonedCopies => new NodeAnswer
            {
                AbandonedCopies = [.. _node.FindAbandonedCopies(Stopwatch.GetTimestamp()).Take(ImportProblems.TopicsMax)],
            },
            NodeRequest.Clients => new NodeAnswer
            {
                Clients = await Task.Run(() => ClusterClients.OfNode(_node.Id, host.GatewayMetrics.ClientTable.Report(), request, most))
                    .ConfigureAwait(false),
            },
            NodeRequest.Rates => new NodeAnswer { Rates = await Task.Run(console.Traffic.Rates).ConfigureAwait(false) },
            NodeRequest.Tunnel when request.Piece is { } piece =>
                new NodeAnswer { Relayed = await console.Api.Tunnels.ServeAsync(piece).ConfigureAwait(false) },
            _ => new NodeAnswer(),
        };
        return JsonSerializer.SerializeToElement(answer, StatusJson.Default.NodeAnswer);
    }

    /// <summary>Measuring the free space may hang with the disk. That must block neither other requests nor this node's console.</summary>
    private Task<NodeReport> SelfAsync(int newest) => Task.Run(() => Self(newest)).WaitAsync(SelfTimeout);

    private NodeReport Self(int newest)
    {
        StorageStatus status = _node.Storage;
        CompactionReport compaction = _node.Compaction;
        NodeProblem? problem = host.Problem();
        return new NodeReport
        {
            Version = typeof(NodeReporter).Assembly.GetName().Version?.ToString(3) ?? "",
            UptimeSeconds = (long)(DateTime.Now - StartTime.Value).TotalSeconds,
            Clock = DateTimeOffset.UtcNow.ToUnixTimeSeconds(),
            Problem = problem?.Text ?? _node.DiskProblem,
            Symptom = problem?.Symptom,
            Console = ConsoleAddress(),
            Backup = _node.Backup.Status,
            Directory = status.DataDirectory,
            DiskTotal = status.TotalBytes,
            DiskFree = status.FreeBytes,
            WalBytes = host.Storage.Wal.SizeBytes,
            Compaction = new CompactionNote(
                compaction.DirtyBytes, compaction.Running?.ToString(), compaction.Last?.ToString(),
                compaction.LastEnd?.ToUnixTimeSeconds()),
            CertificateDays = host.Certificates.Select(certificate => (int?)Math.Floor(certificate.DaysLeft)).Min(),
            Connections = host.GatewayMetrics.Connections,
            Replicas = _node.Replicas.All,
            Leading = _node.Replicas.Led,
            Samples = samples.Series.Newest(Math.Max(0, newest)),
            Transfers =
            [
                .. _node.SnapshotTransfers.Take(TransfersMax).Select(transfer => new TransferReport(
                    transfer.Partition.ToString(), transfer.Peer.Value, transfer.IsSending, transfer.IsWaiting,
                    transfer.BytesDone, transfer.BytesTotal, transfer.Remaining?.TotalSeconds)),
            ],
        };
    }

    /// <summary>A port that listens at all addresses gets the host that Kafka clients are told.</summary>
    private string? ConsoleAddress()
    {
        string? listener = host.Endpoints.FirstOrDefault(endpoint => endpoint.Name == HttpEndpoint)?.Address;
        if (!Uri.TryCreate($"{(host.HasTls ? "https" : "http")}://{listener}", UriKind.Absolute, out Uri? address)) return null;
        if (address.Port == 0) return null;
        if (!IsAnyAddress(address.IdnHost)) return address.AbsoluteUri;
        string? advertised = _node.Metadata.Brokers.GetValueOrDefault(_node.Id)?.Endpoints.FirstOrDefault().Host;
        if (advertised is null || IsAnyAddress(advertised) || Uri.CheckHostName(advertised) == UriHostNameType.Unknown) return null;
        return new UriBuilder(address) { Host = advertised }.Uri.AbsoluteUri;

        static bool IsAnyAddress(string name) => name is "0.0.0.0" or "::";
    }

    private IReadOnlyList<LedReport> Partitions(NodeRequest request, int most)
    {
        IEnumerable<LedPartition> found = request.Keys is { } keys
            ? keys.Take(most).Select(key => _node.DescribeLed(new PartitionId(new TopicId(key.Topic), key.Partition)))
                .OfType<LedPartition>()
            : _node.FindLed(most, request.Order == "size" ? PartitionOrder.Size : PartitionOrder.Lag, request.Filter);
        return
        [
            .. found.Select(led => new LedReport(
                led.Group.Topic.Value, led.Name.Topic, led.Name.Partition, led.LogStartOffset.Value, led.HighWatermark.Value, led.SizeBytes,
                [.. led.Followers.Select(follower => new FollowerReport(follower.Node.Value, follower.Records))])),
        ];
    }
}
