using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Cli.Tests;

public sealed class HangingTransactionTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Aborting_a_transaction_that_no_coordinator_knows_lets_consumers_go_on()
    {
        await chronik.OutputAsync("topic create held -p 1");
        await chronik.OutputAsync("produce held", "before");

        // No client can make a transaction hang, so the batch bypasses the gateway, which would ask the coordinator.
        Partition partition = chronik.Broker.Host.Node!.Find(new TopicPartition("held", 0))!;
        RecordBatchBuilder batch = new() { ProducerId = 77_000, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true };
        BufferSlice bytes = new BufferPool().Copy(batch.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, [1]).Build());
        partition.Append(new AppendRequest(bytes, RequiredAcks.All, null, 0) { ConfirmedAt = partition.View.HighWatermark });
        bytes.Release();
        await chronik.OutputAsync("produce held", "after");
        Assert.Equal("before\n", await chronik.OutputAsync("consume held"));

        Assert.Matches(@"^held\t0\t77000\t1\t\d+\n$", await chronik.OutputAsync("transaction list --hanging"));
        await chronik.OutputAsync("transaction abort -t held -p 0 --producer-id 77000");
        Assert.Empty(await chronik.OutputAsync("transaction list --hanging"));
        Assert.Equal("before\nafter\n", await chronik.OutputAsync("consume held"));
    }
}
