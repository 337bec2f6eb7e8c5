using System.Collections.Immutable;
using System.Threading.Channels;
using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Broker.Tests.Cluster;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>Records the ISR changes of a node, with a controller that the test plays.</summary>
public sealed class IsrReporterTests() : ActorTest("akka.loglevel = ERROR")
{
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);
    private static readonly NodeId Three = new(3);
    private static readonly TopicId Topic = new(Guid.NewGuid());

    private readonly BootstrapNode _node = new(new MemoryDisk(), One, BootstrapWorld.AddressOf(7001), alone: true);
    private readonly PublishedMetadata _metadata = new();
    private readonly LocalPartitions _partitions = new();
    private readonly Channel<SubmittedChange> _asked = Channel.CreateUnbounded<SubmittedChange>();
    private IActorRef _reporter = ActorRefs.Nobody;

    protected override void AfterAll()
    {
        base.AfterAll();
        _node.Dispose();
    }

    [Fact]
    public async Task A_dead_node_causes_few_commands_for_many_partitions()
    {
        await StartAsync(partitions: 3_000);
        for (int i = 0; i < 3_000; i++) Find(i, 1, One, Two);
        int commands = 0;
        HashSet<int> recorded = [];
        while (recorded.Count < 3_000)
        {
            SubmittedChange asked = await NextAsync();
            commands++;
            foreach (PartitionIsr partition in asked.Command.Partitions) Assert.True(recorded.Add(partition.Partition));
            Record(asked);
        }

        Assert.InRange(commands, 6, 20);
        Assert.False(_asked.Reader.TryRead(out _));
    }

    [Fact]
    public async Task Unchanged_ISRs_are_not_reported()
    {
        await StartAsync(partitions: 2);
        Find(0, 1, Three, Two, One); // All replicas, in a different order.
        Find(1, 1, One);
        SubmittedChange asked = await NextAsync();
        Assert.Equal(1, Assert.Single(asked.Command.Partitions).Partition);
        Assert.Equal(One, asked.Command.Leader);
    }

    [Fact]
    public async Task A_failed_report_is_repeated_with_the_latest_ISR()
    {
        await StartAsync(partitions: 2);
        Find(0, 1, One, Two);
        SubmittedChange first = await NextAsync();
        Find(0, 1, One);
        Find(1, 1, One, Two);
        first.Answer.SetException(new TimeoutException("there was no controller"));
        SubmittedChange again = await NextAsync();
        Assert.Equal(2, again.Command.Partitions.Count);
        Assert.Equal([One], again.Command.Partitions.Single(one => one.Partition == 0).Isr);
    }

    [Fact]
    public async Task An_ISR_that_changed_back_during_a_report_is_corrected()
    {
        await StartAsync(partitions: 2);
        Find(0, 1, One, Two);
        SubmittedChange first = await NextAsync();
        Find(0, 1, One, Two, Three);
        await _reporter.Ask<ActorIdentity>(new Identify(null), Eventually.Timeout); // The reporter has processed the event.
        Record(first);
        PartitionIsr said = Assert.Single((await NextAsync()).Command.Partitions);
        Assert.Equal(3, said.Isr.Count);
    }

    [Fact]
    public async Task A_former_leader_reports_nothing()
    {
        await StartAsync(partitions: 2);
        Find(0, 1, One, Two);
        SubmittedChange first = await NextAsync();
        Sys.EventStream.Publish(new IsrEnded(new PartitionId(Topic, 0), new LeaderEpoch(1)));
        Find(1, 3, One, Two);
        Sys.EventStream.Publish(new IsrEnded(new PartitionId(Topic, 1), new LeaderEpoch(2))); // From an earlier term of this leader.
        first.Answer.SetException(new TimeoutException("there was no controller"));
        Assert.Equal(1, Assert.Single((await NextAsync()).Command.Partitions).Partition);
    }

    [Fact]
    public async Task A_refused_report_is_not_repeated()
    {
        await StartAsync(partitions: 2);
        Find(0, 1, One, Two);
        (await NextAsync()).Answer.SetResult([new ItemResult(KafkaError.FencedLeaderEpoch, "a later one has begun")]);
        Find(1, 1, One, Two);
        Assert.Equal(1, Assert.Single((await NextAsync()).Command.Partitions).Partition);
    }

    [Fact]
    public async Task A_leaders_term_is_recorded_although_the_ISR_is_unchanged()
    {
        await StartAsync(partitions: 2);
        Claim(0, 4, One, Two, Three);
        Find(0, 4, One, Two, Three); // Repeating the same finding changes nothing.
        PartitionIsr said = Assert.Single((await NextAsync()).Command.Partitions);
        Assert.Equal((4, 3), (said.Epoch.Value, said.Isr.Count));
    }

    [Fact]
    public async Task A_term_that_is_recorded_is_not_recorded_again()
    {
        await StartAsync(partitions: 2);
        Claim(0, 4, One, Two, Three);
        Record(await NextAsync());
        Claim(0, 4, One, Two, Three);
        Claim(0, 3, One, Two, Three);
        Claim(1, 4, One, Two, Three);
        Assert.Equal(1, Assert.Single((await NextAsync()).Command.Partitions).Partition);
    }

    [Fact]
    public async Task A_late_report_of_an_earlier_leader_is_corrected()
    {
        await StartAsync(partitions: 1);
        Lead(0, epoch: 4, One, Two, Three);
        Apply(new IsrChanged(Topic, 0, new LeaderEpoch(3), [Two]));
        Sys.EventStream.Publish(new MetadataIsrChanged([new PartitionId(Topic, 0)]));
        PartitionIsr said = Assert.Single((await NextAsync()).Command.Partitions);
        Assert.Equal((4, 3), (said.Epoch.Value, said.Isr.Count));
    }

    [Fact]
    public async Task Reloaded_metadata_is_compared_with_all_led_partitions()
    {
        await StartAsync(partitions: 3);
        Lead(0, epoch: 4, One, Two, Three);
        Lead(1, epoch: 4, One, Two);
        Sys.EventStream.Publish(MetadataIsrChanged.Anything);
        Assert.Equal(1, Assert.Single((await NextAsync()).Command.Partitions).Partition);
    }

    private async Task StartAsync(int partitions)
    {
        PartitionImage partition = new([One, Two, Three]);
        Apply(new TopicCreated(
            "t", Topic, [.. Enumerable.Repeat(partition, partitions)], ImmutableSortedDictionary<string, string>.Empty));
        NodeContext context = new(
            One, _node.Storage, new BufferPool(), TimeProvider.System, _node.Ticker, new PartitionLimits(), _node.Meters, _node.Hub)
        {
            Metadata = _metadata,
        };
        _reporter = Sys.ActorOf(Props.Create(() => new IsrReporter(context, _partitions, SubmitAsync)));
        await _reporter.Ask<ActorIdentity>(new Identify(null), Eventually.Timeout); // The reporter is subscribed now.
    }

    private Task<IReadOnlyList<ItemResult>> SubmitAsync(MetadataCommand command, TimeSpan timeout)
    {
        SubmittedChange asked = new((ChangeIsr)command, new TaskCompletionSource<IReadOnlyList<ItemResult>>());
        Assert.True(_asked.Writer.TryWrite(asked));
        return asked.Answer.Task;
    }

    private Task<SubmittedChange> NextAsync() => _asked.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);

    private void Find(int partition, int epoch, params NodeId[] isr) =>
        Sys.EventStream.Publish(new IsrUpdate(new PartitionId(Topic, partition), new LeaderEpoch(epoch), [.. isr]));

    private void Claim(int partition, int epoch, params NodeId[] isr) => Sys.EventStream.Publish(
        new IsrUpdate(new PartitionId(Topic, partition), new LeaderEpoch(epoch), [.. isr]) { IsClaim = true });

    private void Record(SubmittedChange asked)
    {
        foreach (PartitionIsr said in asked.Command.Partitions)
            Apply(new IsrChanged(said.Topic, said.Partition, said.Epoch, [.. said.Isr]));
        asked.Answer.SetResult([.. asked.Command.Partitions.Select(_ => new ItemResult(KafkaError.None, null))]);
    }

    private void Apply(MetadataRecord record) => _metadata.Set(_metadata.Image.Apply(record), KafkaOffset.Zero);

    private void Lead(int partition, int epoch, params NodeId[] isr)
    {
        PartitionId partitionId = new(Topic, partition);
        PartitionView view = new()
        {
            IsLeader = true,
            Leader = One,
            Epoch = new LeaderEpoch(epoch),
            LogStartOffset = KafkaOffset.Zero,
            HighWatermark = KafkaOffset.Zero,
            LogEndOffset = KafkaOffset.Zero,
            Log = _node.Storage.OpenLog(partitionId, LogOptions.Default),
            Epochs = EpochHistory.Empty,
            Config = ReplicaCluster.Config(minInsyncReplicas: 1),
            Replicas = [One, Two, Three],
            Isr = isr,
        };
        _partitions.Add(new Partition(new TopicPartition("t", partition), partitionId, ActorRefs.Nobody, view));
    }

    private sealed record SubmittedChange(ChangeIsr Command, TaskCompletionSource<IReadOnlyList<ItemResult>> Answer);
}
