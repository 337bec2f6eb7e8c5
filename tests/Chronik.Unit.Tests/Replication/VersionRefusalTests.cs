using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

/// <summary>When a topic with key.index=versions refuses a batch for good, and how it lives at its limit of memory.</summary>
public sealed class VersionRefusalTests : RecordRig
{
    public VersionRefusalTests()
    {
        Config = Config with { IsCompacted = false, KeyIndex = KeyIndexMode.Versions, VersionedPartitions = 1 };
        Limits = new PartitionLimits { KeyIndexMemory = 100_000 };
    }

    [Theory]
    [InlineData(true, KafkaError.PolicyViolation)]
    [InlineData(false, KafkaError.NotLeaderOrFollower)]
    internal void A_conflict_is_reported_only_with_a_committed_version(bool isCommitted, KafkaError error)
    {
        LeadThree();
        _replica.Lease.Extend(long.MaxValue);
        Send(Keys(0, 1, version: 1));
        Answer second = Send(Keys(0, 1, version: 1));
        Assert.Null(second.Error);
        if (isCommitted) Confirm();
        else Receive(new RaftMessage { Kind = MessageKind.Heartbeat, From = Other, To = Self, Term = new Term(2) });
        Assert.Equal(error, second.Error);
    }

    [Fact]
    public void Keys_count_before_their_commit()
    {
        LeadThree();
        _replica.Lease.Extend(long.MaxValue);
        (Answer first, Answer second) = (Send(Keys(0, 200, version: 1)), Send(Keys(200, 200, version: 1)));
        Confirm();
        Assert.Equal((KafkaError.None, KafkaError.PolicyViolation), (first.Error, second.Error));
        Assert.Contains($"of 100000 bytes ({KeyMemory.Key})", second.Message);
        Answer again = Send(Keys(200, 200, version: 1));
        Confirm();
        Assert.Equal(KafkaError.None, again.Error);
    }

    [Fact]
    public void The_history_of_one_key_never_grows_past_the_limit()
    {
        LeadAlone();
        Node.KeyMemory.AddForVersions("other", 15_000);
        RecordBatchBuilder batch = new();
        for (int i = 0; i < 100; i++) batch.Add(NowMs, [1], [1]);
        KafkaError? error = KafkaError.None;
        while (error == KafkaError.None) error = Produce(batch);
        Assert.Equal(KafkaError.PolicyViolation, error);
        Assert.InRange(Node.KeyMemory.Used, 60_000, 90_000);
    }

    [Fact]
    public void Deleting_keys_needs_no_memory()
    {
        LeadAlone();
        int keys = 0;
        while (Send(Keys(keys, 10, version: 1)).Error == KafkaError.None) keys += 10;
        long used = Node.KeyMemory.Used;
        Assert.InRange(used, 70_000, 90_000);
        Assert.Equal(KafkaError.None, Send(Keys(0, keys, version: 2, areTombstones: true)).Error);
        Assert.Equal(used, Node.KeyMemory.Used);
        Assert.Equal(KafkaError.None, Send(Keys(0, 1, version: 1)).Error);
        KeyLookup found = _replica.View.Keys!.Find(new KeyQuery(new byte[sizeof(int)], 0, 0, 10), KafkaOffset.Zero);
        Assert.Equal([(0, false), (keys, true), (2L * keys, false)], found.Records.Select(one => (one.Offset, one.IsTombstone)));
    }

    [Fact]
    public void A_small_topic_gets_new_keys_after_a_large_one_has_reached_the_limit()
    {
        LeadAlone();
        Node.KeyMemory.AddForVersions("large", 90_000);
        Assert.Equal(KafkaError.None, Send(Keys(0, 1, version: 1)).Error);
        Assert.Equal(KafkaError.PolicyViolation, Send(Keys(1, 10, version: 1)).Error);
    }

    [Fact]
    public void A_leader_whose_index_cannot_follow_passes_the_leadership_on()
    {
        LeadThree();
        Send(Keys(0, 1, version: 1));
        Node.KeyMemory.AddForVersions("large", 100_000);
        Confirm();
        Assert.True(_replica.Core.IsHandingOver);
    }

    private byte[] Keys(int first, int count, int version, bool areTombstones = false)
    {
        RecordBatchBuilder batch = new();
        KeyValuePair<string, byte[]?> header = new(VersionHeader.Name, [(byte)('0' + version)]);
        byte[]? value = areTombstones ? null : [1];
        for (int key = first; key < first + count; key++) batch.Add(NowMs, BitConverter.GetBytes(key), value, header);
        return batch.Build();
    }
}
