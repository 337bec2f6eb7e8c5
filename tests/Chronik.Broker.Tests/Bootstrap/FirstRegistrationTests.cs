using Akka.Actor;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>The metadata is applied on another thread than the one that reads greetings.</summary>
public sealed class FirstRegistrationTests : IBootstrapEffects
{
    private const int Greetings = 20_000;

    private readonly List<string> _warnings = [];

    [Fact]
    public async Task A_node_that_registers_during_a_greeting_does_not_count_itself_as_removed()
    {
        NodeId id = new(1);
        using BootstrapNode node = new(new MemoryDisk(), id, BootstrapWorld.AddressOf(7001), alone: false);
        Guid directory = node.Storage.Identity.DirectoryId;
        node.Storage.Owner.Form("cluster", [new MetadataVoter(id, directory)], FeatureLevel.Newest);
        NodeContext context =
            new(id, node.Storage, new BufferPool(), TimeProvider.System, node.Ticker, new PartitionLimits(), node.Meters, node.Hub);
        NodeBootstrap bootstrap = new(
            new ClusterBootstrapSetup(
                context, node.Address, Guid.NewGuid(), 1, (_, _) => ActorRefs.Nobody, node.Others, _ => { }, false, _warnings.Add),
            this);
        Hello hello = new(bootstrap.Facts() with { Id = new NodeId(2), Address = $"{BootstrapWorld.AddressOf(7002)}" });
        MetadataImage before = MetadataImage.Empty.Apply(new ClusterFormed("cluster"));
        MetadataImage after = before.Apply(new BrokerRegistered(id, [], null) { Directory = directory });
        context.Metadata.Set(before, new KafkaOffset(1));

        // A node registers once. The test repeats that moment, so that it falls into some greeting.
        using CancellationTokenSource greeted = new();
        Task registering = Task.Factory.StartNew(
            () =>
            {
                while (!greeted.IsCancellationRequested)
                {
                    context.Metadata.LastRead = (before, new KafkaOffset(1));
                    context.Metadata.LastRead = (after, new KafkaOffset(2));
                }
            },
            TaskCreationOptions.LongRunning);
        await Eventually.TrueAsync(() => context.Metadata.LastRead.End > KafkaOffset.Zero);
        int welcomes = Enumerable.Range(0, Greetings).Count(_ => bootstrap.Receive(hello) is Welcome);
        await greeted.CancelAsync();
        await registering;

        Assert.Empty(_warnings);
        Assert.Equal(Greetings, welcomes);
    }

    void IBootstrapEffects.Warn(string line) => _warnings.Add(line);

    void IBootstrapEffects.Info(string line)
    {
    }

    void IBootstrapEffects.Tell(Address address, object message)
    {
    }

    void IBootstrapEffects.Begin()
    {
    }

    void IBootstrapEffects.Connect(Address address, NodeInfo facts)
    {
    }

    void IBootstrapEffects.Disconnect(Address address, NodeId node)
    {
    }
}
