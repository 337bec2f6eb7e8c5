using Akka.Actor;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Transactions;
using Xunit;

namespace Chronik.Broker.Tests;

public class TransactionCoordinatorActorTests
{
    private const string Id = "t";

    [Fact]
    public async Task A_long_outdated_log_is_shortened_without_losing_transactions()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition partition = await node.CreateAsync("log");
        IActorRef coordinator = await CoordinatorAsync(node, partition, "cutting");
        InitProducerIdResponse kept = await InitAsync(coordinator, "kept");
        await AddAsync(coordinator, "kept", kept);
        for (int i = 0; partition.View.LogStartOffset == KafkaOffset.Zero || i % 20 != 0; i++)
        {
            Assert.True(i < 5_000, "the log was not cut");
            InitProducerIdResponse producer = await InitAsync(coordinator, Id);
            await AddAsync(coordinator, Id, producer);
            EndTxnResponse ended = await AskAsync<EndTxnResponse>(coordinator, End(Id, producer), 4);
            Assert.Equal(KafkaError.None, (KafkaError)ended.ErrorCode);
        }

        await coordinator.GracefulStop(Eventually.Timeout);
        IActorRef next = await CoordinatorAsync(node, partition, "next");
        DescribeTransactionsResponse described =
            await AskAsync<DescribeTransactionsResponse>(next, new DescribeTransactionsRequest { TransactionalIds = ["kept"] }, 0);
        Assert.Equal("Ongoing", described.TransactionStates[0].TransactionState);
        Assert.Equal(0, (await AskAsync<EndTxnResponse>(next, End("kept", kept), 4)).ErrorCode);
    }

    /// <summary>The former coordinator must not decide anything, even if its node leads again.</summary>
    [Fact]
    public async Task A_write_of_an_earlier_epoch_is_refused()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition partition = await node.CreateAsync("log");
        TaskCompletionSource<KafkaError> answer = new();
        BufferSlice batch = node.Buffers.Copy(TransactionMarkers.Build(1, 0, isCommit: true, 1, 1));
        LeaderEpoch before = new(partition.View.Epoch.Value - 1);
        partition.Append(new AppendRequest(batch, RequiredAcks.All, new Sink(answer), 0) { Epoch = before });
        batch.Release();
        Assert.Equal(KafkaError.NotLeaderOrFollower, await answer.Task.WaitAsync(Eventually.Timeout));
    }

    private static async Task<IActorRef> CoordinatorAsync(NodeFixture node, Partition partition, string name)
    {
        long next = 0;
        TransactionCalls outside = new(
            () => Task.FromResult<(long, int)?>((Interlocked.Add(ref next, 10), 10)),
            (marker, _) => Task.FromResult<IReadOnlyList<KafkaError>>([.. marker.Partitions.Select(_ => KafkaError.None)]));
        NodeContext context = new(
            node.Node.Id, node.Storage, node.Buffers, TimeProvider.System, null!, new PartitionLimits(), null!, null!);
        return await node.Node.ActorOfAsync(
            TransactionCoordinatorActor.Props(context, partition, new TransactionLimits(), outside, cutBytes: 10_000), name);
    }

    private static async Task<InitProducerIdResponse> InitAsync(IActorRef coordinator, string id)
    {
        InitProducerIdRequest init = new() { TransactionalId = id, TransactionTimeoutMs = 600_000 };
        InitProducerIdResponse response = await AskAsync<InitProducerIdResponse>(coordinator, init, 4);
        Assert.Equal(KafkaError.None, (KafkaError)response.ErrorCode);
        return response;
    }

    private static async Task AddAsync(IActorRef coordinator, string id, InitProducerIdResponse producer)
    {
        AddPartitionsToTxnRequest add = new()
        {
            Transactions =
            [
                new()
                {
                    TransactionalId = id, ProducerId = producer.ProducerId, ProducerEpoch = producer.ProducerEpoch,
                    Topics = [new() { Name = "a", Partitions = [0] }],
                },
            ],
        };
        AddPartitionsToTxnResponse added = await AskAsync<AddPartitionsToTxnResponse>(coordinator, add, 4);
        Assert.Equal(0, added.ResultsByTransaction[0].TopicResults[0].ResultsByPartition[0].PartitionErrorCode);
    }

    private static EndTxnRequest End(string id, InitProducerIdResponse producer) =>
        new() { TransactionalId = id, ProducerId = producer.ProducerId, ProducerEpoch = producer.ProducerEpoch, Committed = true };

    private static async Task<T> AskAsync<T>(IActorRef coordinator, IRequestMessage request, short version) where T : IResponseMessage =>
        (T)await coordinator.Ask<IResponseMessage>(new TransactionRequest(request, version), Eventually.Timeout);

    private sealed class Sink(TaskCompletionSource<KafkaError> answer) : IAppendSink
    {
        public void Appended(int slot, in AppendResult result) => answer.TrySetResult(result.Error);
    }
}
