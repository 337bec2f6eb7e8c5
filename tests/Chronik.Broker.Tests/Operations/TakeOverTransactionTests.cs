using Chronik.Broker.Coordinators;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Persistence;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>
/// A standby's copies differ in age: the copy of a partition may lack a transaction's marker, while the copy of __transaction_state already
/// has its result.
/// </summary>
public sealed class TakeOverTransactionTests
{
    private const string Id = "t";

    private static readonly NodeId Self = new(0);
    private static readonly TopicPartition Orders = new("orders", 0);

    /// <param name="isCommit">The transaction's result; null while it was open.</param>
    /// <param name="lacksMarker">True when the partition's copy lacks the marker.</param>
    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(null, false)]
    public async Task A_copied_transaction_keeps_its_result_or_is_aborted(bool? isCommit, bool lacksMarker)
    {
        (MemoryDisk copy, long producerId) = await LoseAllButACopyAsync(isCommit, lacksMarker);
        await using NodeFixture heir = await NodeFixture.StartAsync(copy);
        await Eventually.TrueAsync(() => heir.Node.Find(Orders) is { View.IsLeader: true });
        Partition orders = heir.Node.Find(Orders)!;
        await heir.AppendAsync(orders, "new");
        Assert.Equal(orders.View.HighWatermark, orders.View.LastStableOffset); // Readers with read_committed get all records.
        Assert.Equal(isCommit != true, orders.View.Transactions.IsAborted(producerId, KafkaOffset.Zero));

        // The transactional id can be used again, with a new producer id.
        InitProducerIdResponse producer = await InitAsync(heir);
        Assert.True(producer.ProducerId > producerId);
        Assert.Equal(KafkaError.None, (await WriteAsync(heir, orders, producer, "again")).Error);
    }

    private static async Task<(MemoryDisk Copy, long ProducerId)> LoseAllButACopyAsync(bool? isCommit, bool lacksMarker)
    {
        MemoryDisk disk;
        PartitionId partitionId;
        InitProducerIdResponse producer;
        await using (NodeFixture old = await NodeFixture.StartAsync())
        {
            Partition orders = await old.CreateAsync(Orders.Topic);
            producer = await InitAsync(old);
            Assert.Equal(KafkaError.None, (await WriteAsync(old, orders, producer, "first")).Error);
            if (isCommit is { } committed) await EndAsync(old, orders, producer, committed);
            (disk, partitionId) = (old.Disk, orders.Id);
        }

        using (NodeStorage storage = Open(disk))
        {
            LogEntry last = storage.Recovered[partitionId].Entries[^1];
            if (lacksMarker) await WriteAsync(storage, new WalWrite { Group = partitionId, TruncateFrom = last.Index });
            storage.Owner.StandBy(true);
        }

        using (StandbyDirectory standby = StandbyDirectory.Open(disk, "/data", Self)) standby.TakeOver();
        using (NodeStorage storage = Open(disk))
        {
            // As the program does at its first start after the take-over.
            Assert.Empty(TakeOver.Checkpoints(storage, IsPartition));
            CopiedTransactions transactions = TransactionVerdicts.Find(storage, IsPartition);
            foreach (WalWrite write in TakeOver.Writes(storage, IsPartition, transactions, nowMs: 1_000)) await WriteAsync(storage, write);
        }

        return (disk, producer.ProducerId);
    }

    private static bool IsPartition(PartitionId partitionId) => !PersistenceGroup.Contains(partitionId);

    /// <summary>Ends a transaction, and waits until its coordinator knows that every partition has the marker.</summary>
    private static async Task EndAsync(NodeFixture node, Partition partition, InitProducerIdResponse producer, bool isCommit)
    {
        EndTxnRequest end = new()
        {
            TransactionalId = Id,
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            Committed = isCommit,
        };
        Assert.Equal(0, ((EndTxnResponse)(await node.Node.AskTransactionCoordinatorAsync(Id, end, 5, default))!).ErrorCode);
        await Eventually.TrueAsync(() => partition.View is { HighWatermark.Value: 2, LastStableOffset.Value: 2 });
        DescribeTransactionsRequest describe = new() { TransactionalIds = [Id] };
        await Eventually.GetAsync(StateAsync, state => state.StartsWith("Complete", StringComparison.Ordinal));

        async Task<string> StateAsync()
        {
            DescribeTransactionsResponse answer =
                (DescribeTransactionsResponse)(await node.Node.AskTransactionCoordinatorAsync(Id, describe, 0, default))!;
            return answer.TransactionStates[0].TransactionState;
        }
    }

    private static async Task<InitProducerIdResponse> InitAsync(NodeFixture node)
    {
        InitProducerIdRequest init = new() { TransactionalId = Id, TransactionTimeoutMs = 60_000 };
        return (await Eventually.GetAsync(AskAsync, producer => producer is { ErrorCode: 0 }))!;

        async Task<InitProducerIdResponse?> AskAsync()
        {
            await node.Node.FindTransactionCoordinatorAsync(Id);
            return await node.Node.AskTransactionCoordinatorAsync(Id, init, 4, default) as InitProducerIdResponse;
        }
    }

    private static async Task<AppendResult> WriteAsync(NodeFixture node, Partition partition, InitProducerIdResponse producer, string value)
    {
        IReadOnlyList<KafkaError> joined = await node.Node.JoinTransactionAsync(
            new JoinTransaction(Id, producer.ProducerId, producer.ProducerEpoch, Adds: true, [Orders]));
        Assert.Equal([KafkaError.None], joined);
        RecordBatchBuilder batch = new()
        {
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            BaseSequence = 0,
            IsTransactional = true,
        };
        BufferSlice bytes = node.Buffers.Copy(batch.Add(1_000, null, System.Text.Encoding.UTF8.GetBytes(value)).Build());
        Answer answer = new();
        partition.Append(new AppendRequest(bytes, RequiredAcks.All, answer, 0) { ConfirmedAt = new KafkaOffset(long.MaxValue) });
        bytes.Release();
        return await answer.Task.WaitAsync(Eventually.Timeout);
    }

    private static NodeStorage Open(MemoryDisk disk) => NodeStorage.Open(
        new StorageOptions { DataDirectory = "/data", WalFileBytes = 1 << 20 }, Self, clusterId: null, disk, new BufferPool(),
        TimeProvider.System);

    private static async Task WriteAsync(NodeStorage storage, WalWrite write)
    {
        Done done = new();
        write.Completion = done;
        storage.Wal.Append(write);
        await done.Task.WaitAsync(Eventually.Timeout);
    }

    private sealed class Done : IWalCompletion
    {
        private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Task => _done.Task;

        public void Completed(WalWrite write, Exception? failure)
        {
            if (failure is null) _done.SetResult();
            else _done.SetException(failure);
        }
    }

    private sealed class Answer : IAppendSink
    {
        private readonly TaskCompletionSource<AppendResult> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<AppendResult> Task => _result.Task;

        public void Appended(int slot, in AppendResult result) => _result.TrySetResult(result);
    }
}
