using Akka.Actor;
using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>A complete node on a disk in memory: topics, appends, restarts after power failures.</summary>
public sealed class NodeTests
{
    [Fact]
    public async Task Offsets_start_at_0_without_gaps_despite_elections()
    {
        await using NodeFixture first = await NodeFixture.StartAsync();
        Partition partition = await first.CreateAsync("t");
        Assert.Equal(KafkaOffset.Zero, (await first.AppendAsync(partition, "a", "b")).BaseOffset);
        await using NodeFixture second = await first.CrashAsync();
        Partition again = second.Node.Find(partition.Name)!;
        Assert.Equal(new KafkaOffset(2), (await second.AppendAsync(again, "c")).BaseOffset);
        Assert.Equal(["a", "b", "c"], NodeFixture.Values(again));
    }

    [Fact]
    public async Task Every_acknowledged_record_survives_a_power_failure()
    {
        await using NodeFixture first = await NodeFixture.StartAsync(checkpointBytes: 4 << 10);
        Partition partition = await first.CreateAsync("t", partitions: 3);
        List<string> acknowledged = [];
        for (int i = 0; i < 200; i++)
        {
            string value = $"{i}-{new string('x', 100)}";
            Assert.Equal(KafkaError.None, (await first.AppendAsync(partition, value)).Error);
            acknowledged.Add(value);
        }

        await using NodeFixture second = await first.CrashAsync();
        Assert.Equal(acknowledged, NodeFixture.Values(second.Node.Find(partition.Name)!));
    }

    [Fact]
    public async Task The_leader_epoch_grows_with_every_start_and_its_history_is_kept()
    {
        await using NodeFixture first = await NodeFixture.StartAsync();
        Partition partition = await first.CreateAsync("t");
        await first.AppendAsync(partition, "a", "b");
        LeaderEpoch epoch = partition.View.Epoch;
        await using NodeFixture second = await first.CrashAsync();
        Partition again = second.Node.Find(partition.Name)!;
        await second.AppendAsync(again, "c");
        Assert.True(again.View.Epoch.Value > epoch.Value);
        Assert.Equal((epoch, new KafkaOffset(2)), again.View.Epochs.EndOffsetFor(epoch, again.View.Epoch, again.View.LogEndOffset));
    }

    [Fact]
    public async Task A_duplicate_is_answered_with_the_offset_of_the_original_also_after_a_restart()
    {
        await using NodeFixture first = await NodeFixture.StartAsync();
        Partition partition = await first.CreateAsync("t");
        await first.AppendAsync(partition, Idempotent(0, "a"));
        Assert.Equal(new KafkaOffset(1), (await first.AppendAsync(partition, Idempotent(1, "b"))).BaseOffset);
        Assert.Equal(new KafkaOffset(1), (await first.AppendAsync(partition, Idempotent(1, "b"))).BaseOffset);
        await using NodeFixture second = await first.CrashAsync();
        Partition again = second.Node.Find(partition.Name)!;
        Assert.Equal(new KafkaOffset(0), (await second.AppendAsync(again, Idempotent(0, "a"))).BaseOffset);
        Assert.Equal(KafkaError.OutOfOrderSequenceNumber, (await second.AppendAsync(again, Idempotent(7, "x"))).Error);
        Assert.Equal(new KafkaOffset(2), (await second.AppendAsync(again, Idempotent(2, "c"))).BaseOffset);
        Assert.Equal(["a", "b", "c"], NodeFixture.Values(again));
    }

    [Fact]
    public async Task A_duplicate_is_answered_with_the_time_at_which_the_original_was_appended_also_after_a_restart()
    {
        await using NodeFixture first = await NodeFixture.StartAsync();
        Partition partition = await first.CreateAsync("t", 1, new KeyValuePair<string, string?>("message.timestamp.type", "LogAppendTime"));
        AppendResult original = await first.AppendAsync(partition, Idempotent(0, "a"));
        Assert.True(original.LogAppendTimeMs > 0);
        await Eventually.TrueAsync(() => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() > original.LogAppendTimeMs);
        Assert.Equal(original.LogAppendTimeMs, (await first.AppendAsync(partition, Idempotent(0, "a"))).LogAppendTimeMs);
        await using NodeFixture second = await first.CrashAsync();
        Partition again = second.Node.Find(partition.Name)!;
        Assert.Equal(original.LogAppendTimeMs, (await second.AppendAsync(again, Idempotent(0, "a"))).LogAppendTimeMs);
    }

    [Fact]
    public async Task The_answer_to_a_duplicate_names_a_time_also_where_producers_set_it()
    {
        await using NodeFixture fixture = await NodeFixture.StartAsync();
        Partition partition = await fixture.CreateAsync("t");
        Assert.Equal(AppendResult.NoAppendTime, (await fixture.AppendAsync(partition, Idempotent(0, "a"))).LogAppendTimeMs);
        Assert.Equal(1_000, (await fixture.AppendAsync(partition, Idempotent(0, "a"))).LogAppendTimeMs);
    }

    [Theory]
    [InlineData(0)] // A new producer.
    [InlineData(7)] // One that the partition has forgotten, or that has written to a deleted topic of this name.
    public async Task A_late_first_batch_is_not_overtaken(int first)
    {
        await using NodeFixture fixture = await NodeFixture.StartAsync();
        Partition partition = await fixture.CreateAsync("t");
        Assert.Equal(KafkaError.NotEnoughReplicas, await SendAsync(first + 1, "paid"));
        Assert.Equal(KafkaError.NotEnoughReplicas, await SendAsync(first + 2, "shipped"));
        if (first > 0) Assert.Equal(KafkaError.NotEnoughReplicas, await SendAsync(first, "placed"));
        Assert.Equal(KafkaError.None, await SendAsync(first, "placed"));
        Assert.Equal(KafkaError.None, await SendAsync(first + 1, "paid"));
        Assert.Equal(KafkaError.None, await SendAsync(first + 2, "shipped"));
        Assert.Equal(["placed", "paid", "shipped"], NodeFixture.Values(partition));

        async Task<KafkaError> SendAsync(int sequence, string value) =>
            (await fixture.AppendAsync(partition, Idempotent(sequence, value))).Error;
    }

    [Fact]
    public async Task Forwarded_batches_start_with_a_producers_first_one()
    {
        await using NodeFixture fixture = await NodeFixture.StartAsync();
        Partition partition = await fixture.CreateAsync("t");
        Assert.Equal(KafkaError.NotLeaderOrFollower, await PassOnAsync(1));
        Assert.Equal(KafkaError.None, await PassOnAsync(0));
        Assert.Equal(KafkaError.None, await PassOnAsync(1));
        Assert.Equal(KafkaError.OutOfOrderSequenceNumber, await PassOnAsync(3));
        Assert.Equal(["0", "1"], NodeFixture.Values(partition));

        async Task<KafkaError> PassOnAsync(int sequence) =>
            (await fixture.AppendAsync(partition, Idempotent(sequence, $"{sequence}"), isForwarded: true)).Error;
    }

    [Fact]
    public async Task A_read_from_a_stopped_replica_is_not_confirmed()
    {
        await using NodeFixture fixture = await NodeFixture.StartAsync();
        Partition partition = await fixture.CreateAsync("t");
        await fixture.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName("t")]), Eventually.Timeout);
        await Eventually.TrueAsync(async () => !await ConfirmAsync()); // The replica stops a moment later.
        Assert.False(await ConfirmAsync());

        Task<bool> ConfirmAsync() => partition.ConfirmReadAsync().WaitAsync(Eventually.Timeout);
    }

    [Fact]
    public async Task Questions_and_waits_end_when_their_replica_stops()
    {
        await using NodeFixture fixture = await NodeFixture.StartAsync();
        Partition partition = await fixture.CreateAsync("t");
        IReplicaCalls calls = fixture.Node.Backup.Replicas;
        Task<bool> waiting = Task.Factory.StartNew(
            () => calls.Await(partition, _ => false, TimeSpan.FromHours(1), default), TaskCreationOptions.LongRunning);
        Task unanswered = partition.AskAsync<object>(CloseSegment.Instance);

        await fixture.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName("t")]), Eventually.Timeout);

        Assert.False(await waiting.WaitAsync(Eventually.Timeout));
        RemoteLogChange change = new() { ExpectedEnd = KafkaOffset.Zero, End = KafkaOffset.Zero };
        Task[] questions =
        [
            unanswered, partition.DeleteRecordsAsync(KafkaOffset.Unknown), partition.DescribeProducersAsync(),
            partition.DescribeSendersAsync(maxRecords: 1), partition.DescribeQuorumAsync(),
            Task.Run(() => calls.ChangeRemoteLog(partition, change, default)),
        ];
        foreach (Task question in questions)
            Assert.Equal("t-0 has stopped on this node", (await Assert.ThrowsAsync<AskTimeoutException>(() => question)).Message);
    }

    [Fact]
    public async Task Times_in_a_topics_configs_may_be_as_long_as_Kafka_allows()
    {
        await using NodeFixture fixture = await NodeFixture.StartAsync();
        string longest = $"{long.MaxValue}";
        Partition partition = await fixture.CreateAsync("t", 1, new("segment.ms", longest), new("retention.ms", longest));
        Assert.Equal(KafkaError.None, (await fixture.AppendAsync(partition, "a")).Error);
    }

    [Fact]
    public async Task Deleted_records_never_come_back()
    {
        await using NodeFixture first = await NodeFixture.StartAsync();
        Partition partition = await first.CreateAsync("t");
        for (int i = 0; i < 10; i++) await first.AppendAsync(partition, $"{i}");
        DeleteRecordsResult result = await partition.DeleteRecordsAsync(new KafkaOffset(4));
        Assert.Equal(new DeleteRecordsResult(KafkaError.None, new KafkaOffset(4)), result);
        Assert.Equal(KafkaError.OffsetOutOfRange, (await partition.DeleteRecordsAsync(new KafkaOffset(11))).Error);
        await using NodeFixture second = await first.CrashAsync();
        Partition again = second.Node.Find(partition.Name)!;
        Assert.Equal(new KafkaOffset(4), again.View.LogStartOffset);
        Assert.Equal(["4", "5", "6", "7", "8", "9"], NodeFixture.Values(again));
    }

    [Fact]
    public async Task A_new_topic_with_a_deleted_name_starts_empty()
    {
        await using NodeFixture first = await NodeFixture.StartAsync();
        Partition partition = await first.CreateAsync("t");
        await first.AppendAsync(partition, "old");
        await first.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName("t")]), Eventually.Timeout);
        Assert.Null(first.Node.Find(partition.Name));
        Partition anew = await first.CreateAsync("t");
        Assert.NotEqual(partition.Id, anew.Id);
        await first.AppendAsync(anew, "new");
        await using NodeFixture second = await first.CrashAsync();
        Assert.Equal(["new"], NodeFixture.Values(second.Node.Find(anew.Name)!));
    }

    [Fact]
    public async Task An_append_to_a_stopped_replica_is_refused_and_its_buffer_released()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition partition = await node.CreateAsync("t");
        Woken stopped = new();
        partition.Waiters.Add(stopped, new KafkaOffset(long.MaxValue));
        await node.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName("t")]), Eventually.Timeout);
        await stopped.Task.WaitAsync(Eventually.Timeout);
        // The waiter may have been woken by the start of the leadership.
        await Eventually.TrueAsync(() => !partition.PublishedView.IsLeader);
        AppendResult result = await node.AppendAsync(partition, "late");
        Assert.Contains(result.Error, new[] { KafkaError.NotLeaderOrFollower, KafkaError.UnknownTopicOrPartition });
    }

    [Fact]
    public async Task LogAppendTime_is_stamped_and_the_checksum_is_right()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition partition = await node.CreateAsync(
            "t", 1, KeyValuePair.Create<string, string?>(TopicConfigs.MessageTimestampType, "LogAppendTime"));
        AppendResult result = await node.AppendAsync(partition, "a");
        Assert.True(result.LogAppendTimeMs > 1_000);
        BufferSlice batch = partition.View.Log.ReadBatches(KafkaOffset.Zero, partition.View.HighWatermark, 1 << 20);
        RecordBatchView view = new(batch.Span);
        Assert.True(view.IsIntact);
        Assert.True(view.IsLogAppendTime);
        Assert.Equal(result.LogAppendTimeMs, view.MaxTimestamp);
        batch.Release();
    }

    [Fact]
    public async Task Min_insync_replicas_never_exceeds_the_number_of_replicas()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition partition = await node.CreateAsync("t", 1, KeyValuePair.Create<string, string?>(TopicConfigs.MinInsyncReplicas, "2"));
        Assert.Equal(KafkaError.None, (await node.AppendAsync(partition, "a")).Error);
    }

    [Fact]
    public async Task A_failed_sync_stops_the_partition_and_nothing_is_acknowledged_after_it()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition partition = await node.CreateAsync("t");
        await node.AppendAsync(partition, "before");
        node.Disk.Fault = (_, operation, _) => operation == Storage.Testing.DiskOperation.Sync ? new IOException("injected") : null;
        Assert.Equal(KafkaError.KafkaStorageError, (await node.AppendAsync(partition, "during")).Error);
        node.Disk.Fault = null;
        Assert.NotEqual(KafkaError.None, (await node.AppendAsync(partition, "after")).Error);
        Assert.Equal(["before"], NodeFixture.Values(partition));
        Assert.False(partition.View.IsLeader);
    }

    [Fact]
    public async Task Concurrent_appends_are_all_written_and_answered_once()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition partition = await node.CreateAsync("t");
        AppendResult[] results = await Task.WhenAll(Enumerable.Range(0, 500).Select(i => node.AppendAsync(partition, $"{i}")));
        Assert.Equal(Enumerable.Range(0, 500).Select(i => (long)i), results.Select(result => result.BaseOffset.Value).Order());
        Assert.Equal(500, NodeFixture.Values(partition).Distinct().Count());
    }

    [Fact]
    public async Task A_long_outdated_metadata_log_is_restated()
    {
        await using NodeFixture first = await NodeFixture.StartAsync(metadataLogRecords: 20);
        Partition kept = await first.CreateAsync("kept", 3, KeyValuePair.Create<string, string?>(TopicConfigs.RetentionMs, "7"));
        await first.AppendAsync(kept, "a");
        for (int i = 0; i < 30; i++)
        {
            await first.CreateAsync("gone");
            await first.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName("gone")]), Eventually.Timeout);
            await first.Node.SubmitAsync(new AllocateProducerIds(1_000), Eventually.Timeout);
        }

        Partition log = first.Node.Find(PartitionId.Metadata.Topic, PartitionId.Metadata.Partition)!;
        await Eventually.TrueAsync(() => log.View.HighWatermark.Value - log.View.LogStartOffset.Value < 40);
        Assert.True(log.View.LogStartOffset.Value > 50);
        MetadataImage before = first.Node.Metadata;
        await using NodeFixture second = await first.CrashAsync();
        MetadataImage after = second.Node.Metadata;
        Assert.Equal(["kept"], after.Topics.Keys);
        Assert.Equal(before.Topics["kept"].Id, after.Topics["kept"].Id);
        Assert.Equal("7", after.Topics["kept"].Configs[TopicConfigs.RetentionMs]);
        Assert.Equal((before.ClusterId, 30_000), (after.ClusterId, after.NextProducerId));
        Assert.Equal(before.Brokers.Keys, after.Brokers.Keys);
        Assert.Equal(["a"], NodeFixture.Values(second.Node.Find(kept.Name)!));
    }

    [Fact]
    public async Task A_long_metadata_log_that_is_current_is_not_restated()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(metadataLogRecords: 20);
        AclRule[] rules =
        [
            .. Enumerable.Range(0, 200).Select(i => new AclRule(
                AclResourceType.Topic, $"t{i}", AclPatternType.Literal, "User:a", AclRule.AnyName, AclOperation.Read, AclPermission.Allow)),
        ];
        await node.Node.SubmitAsync(new CreateAcls(rules), Eventually.Timeout);
        for (int i = 0; i < 5; i++) await node.Node.SubmitAsync(new AllocateProducerIds(1_000), Eventually.Timeout);
        Assert.Equal(200, node.Node.Metadata.Security.Acls.Count);
        Partition log = node.Node.Find(PartitionId.Metadata.Topic, PartitionId.Metadata.Partition)!;
        Assert.InRange(log.View.HighWatermark.Value, 205, 240);
    }

    private sealed class Woken : IFetchWaiter
    {
        private readonly TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Task => _woken.Task;

        public void Wake() => _woken.TrySetResult();
    }

    private static RecordBatchBuilder Idempotent(int sequence, string value) =>
        new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = sequence }
            .Add(1_000, null, System.Text.Encoding.UTF8.GetBytes(value));
}
