using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests.Actors;

/// <summary>Messages that reach a replica of a node after it has stopped (<see cref="IRefusable"/>).</summary>
public sealed class RefusableTests
{
    [Fact]
    public async Task Each_sender_gets_an_answer_and_each_buffer_is_released()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition partition = await node.CreateAsync("t");
        await partition.Replica.GracefulStop(Eventually.Timeout);
        BufferPool buffers = new();
        TaskCompletionSource<ShareCounts?> counts = new();

        partition.Share(new CountShares("group", counts.SetResult));
        partition.Replica.Tell(new RestoreBatches(Payload()));
        partition.Replica.Tell(new PeerMessage(default(RaftMessage) with { Entries = [new LogEntry { Payload = Payload() }] }));
        partition.Replica.Tell(new PeerSnapshot(Snapshot()));
        partition.Replica.Tell(new SnapshotEvent(new SnapshotBatches(Snapshot())));

        Assert.Equal(KafkaError.NotLeaderOrFollower, (await partition.AppendAsync(buffers, [1]).WaitAsync(Eventually.Timeout)).Error);
        Assert.False(await partition.ConfirmReadAsync().WaitAsync(Eventually.Timeout));
        Assert.Equal(FoundIds.NoLeader, await partition.FindIdsAsync([]).WaitAsync(Eventually.Timeout));
        Assert.Null(await counts.Task.WaitAsync(Eventually.Timeout));
        await Eventually.TrueAsync(() => buffers.LentBytes == 0);

        BufferSlice Payload() => buffers.Copy([1]);

        SnapshotMessage Snapshot() => new() { Group = partition.Id, Part = SnapshotPart.Batches, Transfer = 1, Payload = Payload() };
    }
}
