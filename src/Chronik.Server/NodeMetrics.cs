using System.Buffers;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Dispatch;
using Chronik.Broker;
using Chronik.Broker.Fitness;
using Chronik.Broker.Operations;
using Chronik.Gateway;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Server.Configuration;
using Chronik.Server.Logging;
using Chronik.Storage;
using Chronik.WebConsole;
using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace Chronik.Server;

/// <summary>The parts of a node that <see cref="NodeMetrics"/> observes.</summary>
internal sealed record MeasuredParts(ChronikHost Host, ChronikNode Node, NodeStorage Storage, GatewayServices Gateway, BufferPool Buffers);

/// <summary>Serves /metrics. Collects the meters of all parts, and adds the meter <c>Chronik.Node</c> for the node as a whole.</summary>
internal sealed class NodeMetrics : IDisposable
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The most series of one metric. Their memory is allocated at the start; the exporter's default limit would take 10 MB more.
    /// </summary>
    private const int SeriesMax = 250;

    private const string UnfitHelp =
        "1 for the worst reason why this node should not lead: demoted, slow-disk, full-disk, cut-off, stalled or failed-storage.";

    private readonly Meter _meter;
    private readonly MeterProvider _provider;
    private readonly PartitionSeries _partitions = new();
    private readonly GroupLags _groups;
    private readonly NodeTraffic _traffic;
    private readonly ChronikNode _node;
    private readonly MeterReader _meters;
    private readonly Histogram<double> _dispatcherDelay;
    private readonly ICancelable _probe;

    public NodeMetrics(MeasuredParts parts, ChronikOptions options, ActorSystem system, IServiceProvider services)
    {
        (ChronikHost host, ChronikNode node, NodeStorage storage, GatewayServices gateway, BufferPool buffers) = parts;
        _node = node;
        ILogger log = services.GetRequiredService<ILoggerFactory>().CreateLogger("Chronik.Metrics");
        _groups = new GroupLags(
            node, host.Console!.View.OwnGroups, TimeProvider.System,
            e => log.LogLine(LogLevel.Warning, "Could not measure the lag of groups. The next scrape tries again.", e));
        _traffic = host.Console.Traffic;
        _meter = storage.Meters.Create("Chronik.Node");
        Gauge("chronik.ready", "{flag}", "1 while this node serves clients and accepts writes.",
            () => host.WhyNotReady is null && storage.HasRoom ? 1 : 0);
        Gauge("chronik.partitions", "{partition}", "Replicas on this node.", () => host.Progress.All);
        Gauge("chronik.partitions.leaderless", "{partition}", "Replicas on this node that know no leader.", () =>
        {
            (int led, int all) = host.Progress;
            return all - led;
        });
        _meter.CreateObservableGauge<long>(
            "chronik.cluster.partitions.offline", () => node.Operator.Offline.Count() is { } count ? [new Measurement<long>(count)] : [],
            "{partition}", "Partitions of the whole cluster without a leader. Query with min(): a node that is cut off counts too many.");
        Gauge("chronik.cluster.brokers", "{broker}", "Brokers registered in the cluster.", () => node.Metadata.Brokers.Count);
        Gauge("chronik.cluster.brokers.live", "{broker}",
            "Live brokers. While there is no controller: brokers that this node can reach, itself included.", () => node.LiveBrokers);
        Gauge("chronik.cluster.controller", "{flag}", "1 on the node that is the controller.", () => node.Controller == node.Id ? 1 : 0);
        Gauge("chronik.storage.refusing", "{flag}", "1 while this node refuses Produce requests because its disk is too full.",
            () => storage.HasRoom ? 0 : 1);
        Gauge("chronik.disk.slow", "{flag}", "1 while this node's disk is far slower than those of the other nodes, or hangs.",
            () => node.DiskProblem is null ? 0 : 1);
        _meter.CreateObservableGauge("chronik.node.unfit", () => MeasureFitness(node), "{flag}", UnfitHelp);
        Gauge("chronik.clock.offset", "s", "How far this machine's clock is ahead of the other nodes; negative if it is behind.",
            () => (long)node.ClockOffset.TotalSeconds);
        Gauge("chronik.key.indexes.blocked", "{partition}", "Key indexes that do not follow their log, mostly for lack of memory.",
            () => node.KeyMemory.Blocked);
        Gauge("chronik.transactions.oldest.age", "s",
            "Age of the oldest open transaction that this node coordinates, as of the scrape before; 0 if none is open.",
            new OldestTransaction(node, TimeProvider.System).AgeSeconds);
        Gauge("chronik.buffers.lent", "By", "Bytes of pooled buffers in use.", () => buffers.LentBytes);
        Gauge("chronik.buffers.kept", "By", "Bytes of pooled buffers kept for reuse.", () => buffers.KeptBytes);
        _meter.CreateObservableGauge(
            "chronik.certificate.expiry.days", () => MeasureCertificates(host),
            "{day}", "Days until a port's certificate, or an authority that its connections depend on, expires. Negative after that.");
        ObserveAccounts(
        [
            new("requests", () => gateway.RequestBytesInUse, () => gateway.RequestBytesLimit),
            new("answers", () => gateway.AnswerBytesInUse, () => gateway.Limits.MaxAnswerMemory),
            new("share-batches", () => gateway.ShareDispatchers.Memory.Used, () => gateway.ShareDispatchers.Memory.Limit),
            new("wal-queue", () => storage.Wal.QueueBytes, () => options.Storage.WalQueueBytes),
            new("schemas", () => node.Schemas.IsValueCreated ? node.Schemas.Value.Bytes : 0, () => options.Broker.SchemaMemory),
            new("groups", () => options.Groups.Memory.Bytes + options.Groups.Memory.RebalanceBytes, () => options.Groups.Memory.MaxBytes),
            new("schedules", () => node.ScheduleMemory.Used, () => node.ScheduleMemory.Limit),
            new("key-index", () => node.KeyMemory.Used, () => node.KeyMemory.Limit),
            new("producers", () => node.ProducerMemory.Used, () => node.ProducerMemory.Limit),
            new("aborts", () => node.AbortMemory.Used, () => node.AbortMemory.Limit),
            new("shares", () => node.ShareMemory.Used, () => node.ShareMemory.Limit),
            new("offsets", () => node.OffsetMemory.Used, () => node.OffsetMemory.Limit),
            new("transactions", () => node.TransactionMemory.Used, () => node.TransactionMemory.Limit),
        ]);
        _dispatcherDelay = _meter.CreateDurationHistogram(
            "chronik.dispatcher.delay", "Seconds that work waits for a thread of the actors' dispatcher, measured once a second.");
        MessageDispatcher dispatcher = system.Dispatchers.DefaultGlobalDispatcher;
        _probe = system.Scheduler.Advanced.ScheduleRepeatedlyCancelable(ProbeInterval, ProbeInterval, () => Probe(dispatcher));
        MeterProviderBuilder builder = Sdk.CreateMeterProviderBuilder().AddMeter("Chronik.*").AddMeter("System.Runtime")
            .AddPrometheusExporter(exporter => exporter.TargetInfoEnabled = false)
            .AddView(instrument => storage.Meters.Owns(instrument) || instrument.Meter.Name == "System.Runtime"
                ? new MetricStreamConfiguration { CardinalityLimit = SeriesMax }
                : MetricStreamConfiguration.Drop);
        // OpenTelemetry's own variable. Aspire sets it, for example, to collect metrics.
        if (Environment.GetEnvironmentVariable("OTEL_EXPORTER_OTLP_ENDPOINT") is { Length: > 0 }) builder.AddOtlpExporter();
        _provider = builder.Build();
        ApplicationBuilder branch = new(services);
        branch.UseOpenTelemetryPrometheusScrapingEndpoint(_provider, null, MetricsRoutes.Path, null, null);
        _meters = new MeterReader(branch.Build(), services, () => node.Fitness.IsStalled);
    }

    /// <summary>Writes the metrics of partitions, groups and topics, then those of the meters.</summary>
    public async Task ScrapeAsync(HttpContext context)
    {
        ArrayBufferWriter<byte> series = new();
        Func<AclResourceType, string, bool> sees = HttpCaller.Of(context).Sees;
        _partitions.Write(series, (most, shown) => _node.FindLed(most, PartitionOrder.Trouble, shown: shown), sees);
        TopicSeries.Write(series, _traffic.Totals(), sees);
        GroupSeries.Write(series, _groups.Latest(), sees);
        GroupSeries.WriteRebalances(series, _groups.LatestRebalances(), sees);
        GroupSeries.WriteHeld(series, BlockedList.HeldOn(_node), sees);
        if (_node.Controller == _node.Id) RiskSeries.Write(series, new TopicRisks(_node.Metadata, _node.Settings).All(), sees);

        if (await _meters.ReadAsync().ConfigureAwait(false) is { } measured) series.Write(measured);
        else WriteFitnessAlone(series);
        context.Response.ContentType = MeterReader.ContentType;
        context.Response.ContentLength = series.WrittenCount;
        await context.Response.Body.WriteAsync(series.WrittenMemory, context.RequestAborted).ConfigureAwait(false);
    }

    public void Dispose()
    {
        _probe.Cancel();
        _provider.Dispose();
        _meter.Dispose();
    }

    private static IEnumerable<Measurement<long>> MeasureFitness(ChronikNode node)
    {
        UnfitReason worst = node.Fitness.Reason;
        return Enum.GetValues<UnfitReason>().Where(reason => reason != UnfitReason.None).Select(reason => new Measurement<long>(
            reason == worst ? 1 : 0,
            new KeyValuePair<string, object?>("node_id", node.Id.Value),
            new KeyValuePair<string, object?>("reason", UnfitNodes.NameOf(reason))));
    }

    private static IEnumerable<Measurement<double>> MeasureCertificates(ChronikHost host) =>
        host.Certificates.GroupBy(certificate => certificate.File).Select(ofFile =>
        {
            double days = Math.Round(ofFile.Min(certificate => certificate.DaysLeft), 2);
            return new Measurement<double>(days, new KeyValuePair<string, object?>("file", ofFile.Key));
        });

    /// <summary>Writes the same series as the meter does, so that its alert still fires while another metric hangs.</summary>
    private void WriteFitnessAlone(IBufferWriter<byte> target)
    {
        string reason = UnfitNodes.NameOf(_node.Fitness.IsFit ? UnfitReason.Stalled : _node.Fitness.Reason);
        new GaugeFamily("chronik_node_unfit", "flag", ["node_id", "reason"], UnfitHelp)
            .Write(target, [($"otel_scope_name=\"{_meter.Name}\",node_id=\"{_node.Id.Value}\",reason=\"{reason}\"", 1)]);
    }

    private void Probe(Akka.Dispatch.MessageDispatcher dispatcher)
    {
        long posted = Stopwatch.GetTimestamp();

        // The probe passes the thread pool, too, because the actors' timers and tasks run there.
        ThreadPool.QueueUserWorkItem(_ => dispatcher.Schedule(Record));

        void Record() => _dispatcherDelay.Record(Stopwatch.GetElapsedTime(posted).TotalSeconds);
    }

    private void Gauge(string name, string? unit, string description, Func<long> value) =>
        _meter.CreateObservableGauge(name, value, unit, description);

    private void ObserveAccounts(IReadOnlyList<MemoryAccount> accounts)
    {
        _meter.CreateObservableGauge(
            "chronik.memory.used", () => accounts.Select(account => account.Measure(account.Used())), "By",
            "Memory in use, in bytes, by account: requests, answers, wal-queue, schemas, groups, schedules, key-index, share-batches, "
                + "producers, aborts, shares, offsets, transactions.");
        _meter.CreateObservableGauge(
            "chronik.memory.limit", () => accounts.Select(account => account.Measure(account.Limit())), "By",
            "Most memory that each account may use, in bytes.");
    }

    private sealed record MemoryAccount(string Name, Func<long> Used, Func<long> Limit)
    {
        private readonly KeyValuePair<string, object?> _tag = new("account", Name);

        public Measurement<long> Measure(long bytes) => new(bytes, _tag);
    }
}
