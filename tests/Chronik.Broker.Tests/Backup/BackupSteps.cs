using System.Diagnostics.Metrics;
using System.Text;
using Akka.Actor;
using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>The steps that the tests of the backup share. Their topic is "orders".</summary>
internal static class BackupSteps
{
    public const long Gap = 1_000_000_000;

    public static readonly KeyValuePair<string, string?> Copied = new("remote.storage.enable", "true");

    public static readonly KeyValuePair<string, string?> Excluded = new("remote.storage.enable", "false");

    public static ObjectStoreOptions Quick(IObjectStore store) => new(store)
    {
        UploadInterval = TimeSpan.FromMilliseconds(50),
        CheckInterval = TimeSpan.FromMilliseconds(10),
        HeartbeatInterval = TimeSpan.FromMilliseconds(20),
        PauseAfterFailure = TimeSpan.FromMilliseconds(100),
        CleaningDelay = TimeSpan.Zero,
        PointPatience = TimeSpan.FromMilliseconds(500),
        BusyPatience = TimeSpan.FromMilliseconds(200),
        RangeBytes = 5_000,
    };

    public static Task<NodeFixture> StartWithAsync(ObjectStoreOptions options) =>
        NodeFixture.StartAsync(limits: new PartitionLimits { CompactionInterval = TimeSpan.FromMilliseconds(20) }, objectStore: options);

    public static async Task<NodeFixture> RestoreFromAsync(IObjectStore store)
    {
        NodeFixture fresh = await NodeFixture.StartAsync(objectStore: Quick(store));
        await fresh.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true, Target: RestoreTarget.Point));
        return fresh;
    }

    public static async Task<Partition> FillAsync(NodeFixture node, int records, params KeyValuePair<string, string?>[] configs)
    {
        Partition partition = await node.CreateAsync("orders", 1, [Copied, .. configs]);
        for (int i = 0; i < records; i++) await node.AppendAsync(partition, $"{i} {new string('x', 1000)}");
        await UploadedAsync(partition);
        return partition;
    }

    /// <summary>Appends records whose value is their offset, and copies each into an object of its own.</summary>
    public static async Task CopyOneByOneAsync(NodeFixture node, Partition partition, int count)
    {
        for (int i = 0; i < count; i++)
        {
            await node.AppendAsync(partition, $"{partition.View.HighWatermark}");
            await node.Node.Backup.FlushTopicsAsync([TopicReference.ByName(partition.Name.Topic)], Eventually.Timeout);
        }
    }

    /// <summary>The values of all records, also of those that only the store has.</summary>
    public static async Task<List<string>> AllValuesAsync(NodeFixture node, Partition partition)
    {
        PartitionView view = partition.View;
        List<string> values = [];
        foreach (RemoteRange range in view.Remote.Ranges.Where(range => range.First < view.LocalStartOffset))
            AddValues((await node.Node.RemoteReader!.ReadAsync(partition, range)).Content!.Batches.Span);
        CommittedRecords.ForEach(view, view.LocalStartOffset, (in RecordView record) => values.Add(Encoding.UTF8.GetString(record.Value)));
        return values;

        void AddValues(ReadOnlySpan<byte> batches)
        {
            for (; batches.Length > 0; batches = batches[(int)new RecordBatchView(batches).Size..])
                foreach (RecordView record in new RecordBatchView(batches).Records())
                    if (record.Offset >= view.LogStartOffset && record.Offset < view.LocalStartOffset)
                        values.Add(Encoding.UTF8.GetString(record.Value));
        }
    }

    public static IEnumerable<string> Numbers(int count) => Enumerable.Range(0, count).Select(number => $"{number}");

    public static Task PutAsync(NodeFixture node, Partition partition, string key, string? value, long timeMs = 1_000) => node.AppendAsync(
        partition, new RecordBatchBuilder().Add(timeMs, Encoding.UTF8.GetBytes(key), value is null ? null : Encoding.UTF8.GetBytes(value)));

    public static async Task AppendInTransactionAsync(NodeFixture node, Partition partition, long producer, int sequence)
    {
        RecordBatchBuilder batch = new() { ProducerId = producer, ProducerEpoch = 0, BaseSequence = sequence, IsTransactional = true };
        BufferSlice bytes = node.Buffers.Copy(batch.Add(1_000, null, "value"u8.ToArray()).Build());
        KafkaOffset end = partition.View.LogEndOffset;
        partition.Append(new AppendRequest(bytes, RequiredAcks.All, null, 0) { ConfirmedAt = end });
        bytes.Release();
        await Eventually.TrueAsync(() => partition.View.HighWatermark == end + 1);
    }

    public static Task EndAsync(NodeFixture node, Partition partition, long producer, bool isCommit) =>
        partition.AppendAsync(node.Buffers, TransactionMarkers.Build(producer, 0, isCommit, 0, 1_000)).WaitAsync(Eventually.Timeout);

    public static RecordBatchBuilder Commits(params (string Topic, long Offset)[] commits)
    {
        RecordBatchBuilder batch = new();
        foreach ((string topic, long offset) in commits)
        {
            batch.Add(
                1_000, CoordinatorRecords.EncodeKey(new OffsetCommitKey { Group = "group", Topic = topic, Partition = 0 }),
                CoordinatorRecords.EncodeValue(new OffsetCommitValue { Offset = offset, Metadata = "", ExpireTimestamp = -1 }, 4));
        }

        return batch;
    }

    /// <summary>The last committed offset of each topic.</summary>
    public static Dictionary<string, long> CommitsIn(Partition offsets)
    {
        Dictionary<string, long> latest = [];
        CommittedRecords.ForEach(offsets.View, (in RecordView record) =>
        {
            if (record.Value.Length == 0) return; // The coordinator may already have deleted the offset of an unknown topic.
            latest[CoordinatorRecords.DecodeKey<OffsetCommitKey>(record.Key.ToArray()).Topic] =
                CoordinatorRecords.DecodeValue<OffsetCommitValue>(record.Value.ToArray()).Offset;
        });
        return latest;
    }

    public static Task ConfigureAsync(NodeFixture node, params (string Key, string Value)[] configs) =>
        SetAsync(node, ConfigResource.OfTopic("orders"), configs);

    public static async Task SetAsync(NodeFixture node, ConfigResource resource, params (string Key, string Value)[] configs)
    {
        List<ConfigChange> changes = [.. configs.Select(config => new ConfigChange(config.Key, ConfigOperation.Set, config.Value))];
        IReadOnlyList<ItemResult> results =
            await node.Node.SubmitAsync(new IncrementalAlterConfigs([new ConfigAlteration(resource, changes)]), Eventually.Timeout);
        Assert.Equal(KafkaError.None, results.Single().Error);
    }

    public static Task DeleteTopicAsync(NodeFixture node) =>
        node.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName("orders")]), Eventually.Timeout);

    public static async Task<Partition> ServedAsync(NodeFixture node, string topic = "orders")
    {
        await Eventually.TrueAsync(() => node.Node.Find(new TopicPartition(topic, 0)) is { View.IsLeader: true });
        return node.Node.Find(new TopicPartition(topic, 0))!;
    }

    public static Task UploadedAsync(Partition partition) =>
        Eventually.TrueAsync(() => partition.View.Remote.End == partition.View.HighWatermark);

    public static async Task RetainedAsync(Partition partition, long localStart)
    {
        partition.Replica.Tell(ApplyRetention.Instance, ActorRefs.NoSender);
        await Eventually.TrueAsync(() => partition.View.Log.LogStartOffset == new KafkaOffset(localStart));
    }

    /// <summary>Waits until a restore would get such a plan for the partition.</summary>
    public static Task PlannedAsync(IObjectStore store, Partition partition, Func<RestoredPartition, bool> condition) =>
        Eventually.TrueAsync(() =>
        {
            try
            {
                return condition(RestorePlan.Make(store, StoreKeys.LatestOwner(store, default), default).Find(partition.Id));
            }
            catch (ObjectStoreException)
            {
                return false; // The running node has just replaced an object.
            }
        });

    public static async Task BackUpAsync(NodeFixture node) =>
        Assert.Null((await node.Node.Backup.BackUp(default).Result.WaitAsync(Eventually.Timeout)).Fault);

    public static Task<VerifyAnswer> VerifyAsync(NodeFixture node) => node.Node.Backup.Verify(readsRecords: true, default).Result;

    public static Task VerifiedAsync(NodeFixture node) => Eventually.GetAsync(() => VerifyAsync(node), answer => answer.FaultCount == 0);

    public static double Gauge(NodeFixture node, string name)
    {
        double found = 0;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == name && node.Storage.Meters.Owns(instrument)) self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => found = value);
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => found = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return found;
    }

    public static List<string> RangeKeys(IObjectStore store, Partition partition) =>
        [.. store.List("topics/", default).Select(found => found.Key).Where(key => StoreKeys.RangeOf(partition.Id, key) is not null)];
}
