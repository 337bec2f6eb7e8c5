using System.Collections.Immutable;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Compression;

namespace Chronik.Gateway.Telemetry;

/// <summary>
/// Tells clients which metrics to send, and passes these on to a collector (KIP-714). Refuses what comes earlier than agreed. Thread-safe.
/// </summary>
internal sealed class ClientTelemetry(MetricsCollector collector, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Guid, LinkedListNode<KnownClient>> _clients = [];
    private readonly LinkedList<KnownClient> _byUse = new(); // The most recent one is last.
    private Subscriptions _subscriptions = new(null, []);

    private long NowMs => time.GetTimestamp() / (time.TimestampFrequency / 1000);

    /// <summary>Answers a client that asks what to send.</summary>
    /// <returns>The client's subscription; null for a client that asks again before its interval is over.</returns>
    public ClientSubscription? Subscribe(TelemetryClient client, MetadataImage metadata)
    {
        ClientSubscription subscription = SubscriptionOf(client, metadata);
        lock (_lock)
        {
            KnownClient known = TouchOrAdd(client.Instance);
            if (!known.MaySubscribeEarly && NowMs < known.LastRequestMs + known.IntervalMs) return null;
            known.LastRequestMs = NowMs;
            known.IntervalMs = subscription.IntervalMs;
            known.MaySubscribeEarly = false;
            known.MayPushEarly = true;
            return subscription;
        }
    }

    /// <summary>Takes metrics of a client.</summary>
    /// <param name="subscription">The id of the subscription that the client follows.</param>
    /// <param name="isLast">True when the client is closing.</param>
    public KafkaError Push(
        TelemetryClient client, MetadataImage metadata, int subscription, bool isLast, CompressionType compression,
        ReadOnlyMemory<byte> data)
    {
        if (client.Instance == Guid.Empty) return KafkaError.InvalidRequest;
        ClientSubscription current = SubscriptionOf(client, metadata);
        lock (_lock)
        {
            KnownClient known = TouchOrAdd(client.Instance);
            if (known.HasEnded) return KafkaError.InvalidRequest;
            if (!known.MayPushEarly && !isLast && NowMs < known.LastRequestMs + known.IntervalMs)
                return KafkaError.ThrottlingQuotaExceeded;
            known.LastRequestMs = NowMs;
            known.IntervalMs = current.IntervalMs;
            known.MayPushEarly = false;
            known.MaySubscribeEarly = true; // After either of the next two errors, the client must subscribe again.
            if (subscription != current.Id) return KafkaError.UnknownSubscriptionId;
            if (compression is not (CompressionType.None or CompressionType.Gzip)) return KafkaError.UnsupportedCompressionType;
            known.MaySubscribeEarly = false;
            if (data.Length > GatewayLimits.ClientMetricsBytes) return KafkaError.TelemetryTooLarge;
            known.HasEnded = isLast;
        }

        return data.IsEmpty || collector.TrySend(new ClientReport(client.Instance, client.ClientId, compression, data))
            ? KafkaError.None
            : KafkaError.ThrottlingQuotaExceeded;
    }

    private ClientSubscription SubscriptionOf(TelemetryClient client, MetadataImage metadata)
    {
        Subscriptions all = Volatile.Read(ref _subscriptions);
        if (!ReferenceEquals(all.Source, metadata.ClientMetrics))
        {
            all = new Subscriptions(metadata.ClientMetrics, [.. metadata.ClientMetrics.Values.Select(ClientMetricsConfigs.Parse)]);
            Volatile.Write(ref _subscriptions, all);
        }

        return ClientSubscription.Of(all.Parsed, client.Properties);
    }

    /// <summary>
    /// Finds or adds a client, and marks it as the most recent one. At the limit, forgets the least recent client, which then counts as
    /// new.
    /// </summary>
    private KnownClient TouchOrAdd(Guid instance)
    {
        if (_clients.Remove(instance, out LinkedListNode<KnownClient>? node)) _byUse.Remove(node);
        else node = new LinkedListNode<KnownClient>(new KnownClient(instance));
        if (_clients.Count >= GatewayLimits.ClientMetricsClients)
        {
            _clients.Remove(_byUse.First!.Value.Instance);
            _byUse.RemoveFirst();
        }

        _clients.Add(instance, node);
        _byUse.AddLast(node);
        return node.Value;
    }

    /// <param name="Source">The part of the metadata that was parsed.</param>
    private sealed record Subscriptions(
        ImmutableDictionary<string, ImmutableSortedDictionary<string, string>>? Source, IReadOnlyList<MetricsSubscription> Parsed);

    private sealed class KnownClient(Guid instance)
    {
        public Guid Instance { get; } = instance;

        /// <summary>When its last request was accepted.</summary>
        public long LastRequestMs { get; set; }

        public int IntervalMs { get; set; }

        /// <summary>Whether it may ask at any time, because it is new, or because its last metrics were refused.</summary>
        public bool MaySubscribeEarly { get; set; } = true;

        /// <summary>Whether it may send at any time, because it has just asked.</summary>
        public bool MayPushEarly { get; set; } = true;

        /// <summary>Whether it has sent its last metrics.</summary>
        public bool HasEnded { get; set; }
    }
}
