using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

public sealed class ProducerMemoryTests : ReplicaRig
{
    [Fact]
    public void Near_the_limit_new_producers_are_refused_and_known_ones_stay_idempotent()
    {
        int producers = FillMemory(limit: 10_000);

        Assert.InRange(producers, 60, 70);
        Assert.Contains("of 10000 bytes (chronik.limits.producer-memory)", Write(producers, sequence: 0).Message);
        Assert.Single(_outside.Lines, line => line.Contains("chronik.limits.producer-memory", StringComparison.Ordinal));
        Assert.Equal(KafkaOffset.Zero, Write(producer: 0, sequence: 0).BaseOffset);
        Assert.Equal(new KafkaOffset(producers), Write(producer: 0, sequence: 1).BaseOffset);
        Assert.Equal(KafkaError.None, Write(producer: -1, sequence: -1).Error);
    }

    [Fact]
    public void A_refused_producer_begins_with_its_first_batch_once_others_have_expired()
    {
        Limits = new PartitionLimits { ProducerExpiration = TimeSpan.FromSeconds(10) };
        int refused = FillMemory(limit: 10_000);
        _time.Advance(TimeSpan.FromSeconds(11));
        _replica.ApplyRetention();

        Assert.Equal(0, Node.ProducerMemory.Used);
        Assert.Equal(KafkaError.NotEnoughReplicas, Write(refused, sequence: 1).Error);
        Assert.Equal(KafkaError.None, Write(refused, sequence: 0).Error);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_start_with_a_lower_limit_keeps_all_producers(bool hasCheckpoint)
    {
        int producers = FillMemory(limit: 10_000);
        MemoryAccount before = Node.ProducerMemory;
        long used = before.Used;
        if (hasCheckpoint) _replica.StartCheckpoint();
        CompleteCheckpoints();
        Limits = new PartitionLimits { ProducerMemory = 1_000 };

        Restart();

        Assert.Equal((0, used), (before.Used, Node.ProducerMemory.Used));
        Assert.Equal(new KafkaOffset(producers - 1), Write(producers - 1, sequence: 0).BaseOffset);
    }

    /// <summary>Returns the first producer that is refused.</summary>
    private int FillMemory(long limit)
    {
        Limits = Limits with { ProducerMemory = limit };
        LeadAlone();
        return Enumerable.Range(0, 1_000).First(producer => Write(producer, sequence: 0).Error == KafkaError.NotEnoughReplicas);
    }

    private AppendResult Write(long producer, int sequence)
    {
        RecordBatchBuilder batch = new() { ProducerId = producer, ProducerEpoch = 0, BaseSequence = sequence };
        Answer answer = new();
        _replica.Append(new BatchAppend(_buffers.Copy(batch.Add(1_000, null, [1]).Build()), RequiredAcks.All, answer, 0));
        RunTasks();
        CompleteWrites();
        return answer.Result!.Value;
    }

    private sealed class Answer : IAppendSink
    {
        public AppendResult? Result { get; private set; }

        public void Appended(int slot, in AppendResult result) => Result = result;
    }
}
