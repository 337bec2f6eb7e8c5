using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;
using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>Replicas that compact their logs independently.</summary>
public sealed class CompactionTests
{
    private static readonly ClusterOptions Compacted = new()
    {
        CheckpointBytes = 64 << 10,
        Limits = new PartitionLimits { CompactionInterval = TimeSpan.FromMilliseconds(20) },
        Config = config => config with
        {
            IsCompacted = true,
            IsDeleted = false,
            SegmentBytes = 8 << 10,
            MinCleanableDirtyRatio = 0.01,
            DeleteRetentionMs = 0,
        },
    };

    private readonly Dictionary<string, string?> _expected = [];
    private readonly Random _random = new(7);
    private int _sequence;

    [Fact]
    public async Task Every_replica_keeps_the_last_value_of_each_key()
    {
        ConcurrentDictionary<string, double> seen = [];
        using MeterListener listener = new()
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == "Chronik.Compaction") listener.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<double>((instrument, value, _, _) => See(instrument, value));
        listener.SetMeasurementEventCallback<long>((instrument, value, _, _) => See(instrument, value));
        listener.SetMeasurementEventCallback<int>((instrument, value, _, _) => See(instrument, value));
        listener.Start();

        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Compacted);
        await WriteAsync(cluster, 300);
        foreach (NodeId id in cluster.Ids) await CompactedAsync(cluster, id);
        foreach (NodeId id in cluster.Ids) Assert.Equal(Values(_expected), await ReadAsync(cluster, id));
        await Eventually.TrueAsync(
            () => cluster.Nodes.All(node => node.Context.Compaction.Report is { LastEnd: not null, Running: null }));
        listener.RecordObservableInstruments();
        string[] moved = ["duration", "last.end", "read.bytes", "removed.bytes", "removed.records"];
        Assert.All(moved, name => Assert.True(seen.GetValueOrDefault("chronik.compaction." + name) > 0, name));
        Assert.Contains("chronik.compaction.dirty.bytes", seen.Keys);
        Assert.Contains("chronik.compaction.running", seen.Keys);

        void See(Instrument instrument, double value) =>
            seen.AddOrUpdate(instrument.Name, value, (_, before) => Math.Max(before, value));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_late_replica_is_restored_from_compacted_logs()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Compacted);
        NodeId away = cluster.Ids[2];
        for (int round = 0; round < 3; round++)
        {
            await WriteAsync(cluster, 37 + round);
            await cluster.CheckpointAsync();
            await cluster.KillAsync(away);
            await WriteAsync(cluster, 150);
            await cluster.CheckpointAsync();
            foreach (NodeId id in cluster.Ids.Where(id => id != away)) await CompactedAsync(cluster, id);
            await cluster.RestartAsync(away);
            Assert.Equal(Values(_expected), await ReadAsync(cluster, away));
            Assert.Null(cluster.At(away).View.Failure);
            await cluster.LeadAsync(away);
            await WriteAsync(cluster, 1); // The producer's sequence number came with the snapshot.
        }

        foreach (NodeId id in cluster.Ids) Assert.Equal(Values(_expected), await ReadAsync(cluster, id));
    }

    [Fact]
    public async Task Tombstones_are_removed_after_every_replica_has_compacted_the_deleted_records()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Compacted);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId away = cluster.Ids.First(id => id != leads);
        await WriteAsync(cluster, 100);
        await cluster.CheckpointAsync();
        await cluster.KillAsync(away);
        int lacking = _sequence;
        RecordBatchBuilder deletion = new() { ProducerId = 1, ProducerEpoch = 0, BaseSequence = _sequence };
        deletion.Add(1_000, "deleted"u8.ToArray(), null);
        await SendAsync(cluster, deletion);
        await WriteAsync(cluster, 200);
        foreach (NodeId id in cluster.Ids.Where(id => id != away)) await CompactedAsync(cluster, id);
        (await cluster.LeaderAsync()).Replica.Tell(ApplyRetention.Instance);
        foreach (NodeId id in cluster.Ids.Where(id => id != away))
            Assert.True(cluster.At(id).View.Log.Cleaning.TombstonesTo.Value <= lacking, "nobody may have dropped what the third one lacks");

        await cluster.RestartAsync(away);
        await CompactedAsync(cluster, away);
        await Eventually.TrueAsync(() =>
        {
            foreach (NodeId id in cluster.Ids) cluster.At(id).Replica.Tell(ApplyRetention.Instance);
            return cluster.Ids.All(id => !Read(cluster.At(id).View).ContainsKey("deleted"));
        });
        foreach (NodeId id in cluster.Ids) Assert.Equal(Values(_expected), await ReadAsync(cluster, id));
    }

    private static string Values(Dictionary<string, string?> map) =>
        string.Join('\n', map.Where(pair => pair.Value is not null).OrderBy(pair => pair.Key).Select(pair => $"{pair.Key}={pair.Value}"));

    private static async Task CompactedAsync(ReplicaCluster cluster, NodeId id)
    {
        await cluster.CheckpointAsync(id); // Only records before a checkpoint are compacted.
        PartitionView view = cluster.At(id).View;
        CleaningTerms terms = new() { Limit = view.HighWatermark, NowMs = 0 };
        await Eventually.TrueAsync(
            () => view.Log.NeedForCleaning(terms).DirtyBytes == 0 && view.Log.Cleaning.CleanedTo > KafkaOffset.Zero);
    }

    private async Task WriteAsync(ReplicaCluster cluster, int batches)
    {
        for (int i = 0; i < batches; i++)
        {
            RecordBatchBuilder builder = new() { ProducerId = 1, ProducerEpoch = 0, BaseSequence = _sequence };
            for (int left = _random.Next(1, 4); left > 0; left--)
            {
                string key = $"key {_random.Next(30)}";
                string? value = _random.Next(4) == 0 ? null : $"{_sequence}-{new string('x', 80)}";
                builder.Add(1_000, Encoding.UTF8.GetBytes(key), value is null ? null : Encoding.UTF8.GetBytes(value));
                _expected[key] = value;
            }

            await SendAsync(cluster, builder);
        }
    }

    private async Task SendAsync(ReplicaCluster cluster, RecordBatchBuilder builder)
    {
        _sequence += builder.Count;
        Assert.Equal(KafkaError.None, (await cluster.ProduceAsync(builder)).Error);
    }

    private async Task<string> ReadAsync(ReplicaCluster cluster, NodeId id)
    {
        await Eventually.TrueAsync(() => cluster.At(id).View.HighWatermark.Value == _sequence);
        return Values(Read(cluster.At(id).View));
    }

    /// <summary>The last value of each key; null for a deleted key, while the log still has its tombstone.</summary>
    private static Dictionary<string, string?> Read(PartitionView view)
    {
        Dictionary<string, string?> found = [];
        for (KafkaOffset next = view.LogStartOffset; next < view.HighWatermark;)
        {
            using FileRecords? records = view.Log.Read(next, view.HighWatermark, 5_000, atLeastOneBatch: true);
            byte[] bytes = new byte[records!.Length];
            records.CopyTo(bytes);
            for (int at = 0; at < bytes.Length;)
            {
                RecordBatchView batch = new(bytes.AsSpan(at));
                foreach (RecordView record in batch.Records())
                    found[Encoding.UTF8.GetString(record.Key)] = record.IsValueNull ? null : Encoding.UTF8.GetString(record.Value);
                next = batch.NextOffset;
                at += (int)batch.Size;
            }
        }

        return found;
    }
}
