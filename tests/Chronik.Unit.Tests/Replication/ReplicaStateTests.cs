using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

/// <summary>The state in checkpoints and snapshots. Version 0.3.0 wrote the expected bytes.</summary>
public sealed class ReplicaStateTests
{
    private const string DeliveriesHex =
        "064E000000020000000100000104000000000000000500000000000000060000000000000007000000000000000800000000"
        + "000000000000000101670105646C712E7401000000030000000102030000000000";

    private const string SharesHex =
        "05290000000100000001670200000003000000000000000100000004000000000000000600000000000000020002";

    private const string RemoteHex =
        "0441000000090000000000000002FFFFFFFFFFFFFFFF01000000020000000000000009000000000000000300000001000000"
        + "000000006400000000000000E803000000000000";

    private const string RestHex =
        "0219000000010300000001000000020000000300000000000000000000000100000003000000020000000000000001000000"
        + "0700000000000000010001000000000600000002000000000000000900000000000000E803000000000000";

    private static readonly Membership Members = new([new NodeId(1), new NodeId(2), new NodeId(3)]);
    private static readonly EpochHistory Epochs = EpochHistory.Empty.With(new LeaderEpoch(3), new KafkaOffset(2));

    private static readonly DeliveryStates Deliveries = DeliveryStates.Empty
        .With(new DeliveryChange("g", new Delivery(new TopicPartition("dlq.t", 1), [1, 2, 3])))
        .With(new DeliveryChange(DeliveryChange.Schedule, null) { Cursor = new ScheduleCursor(4, 5, new WaitingRecord(6, 7), 8) });

    private static readonly ShareStates Shares = ShareStates.Empty
        .With(new ShareChange(ShareChangeKind.Start, "g") { Epoch = new LeaderEpoch(2), Start = new KafkaOffset(3) })
        .With(new ShareChange(ShareChangeKind.Update, "g")
        {
            Ranges = [new ShareRange(new KafkaOffset(4), new KafkaOffset(6), 2, IsFinished: false) { Death = ShareDeath.Rejected }],
        });

    private static readonly RemoteLog Remote = RemoteLog.Empty.With(new RemoteLogChange
    {
        ExpectedEnd = KafkaOffset.Zero,
        End = new KafkaOffset(9),
        Added = [new RemoteRange(new KafkaOffset(2), new KafkaOffset(9), new LeaderEpoch(3), new KafkaOffset(1), 100, 1_000)],
    });

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(false, false, true)]
    [InlineData(false, true, false)]
    [InlineData(false, true, true)]
    [InlineData(true, false, false)]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    [InlineData(true, true, true)]
    public void Each_set_of_parts_is_read_from_its_released_bytes(bool hasDeliveries, bool hasShares, bool hasRemote)
    {
        string hex = (hasDeliveries ? DeliveriesHex : "") + (hasShares ? SharesHex : "") + (hasRemote ? RemoteHex : "") + RestHex;
        byte[] released = Convert.FromHexString(hex);
        StateParts parts = new(
            hasDeliveries ? Deliveries : DeliveryStates.Empty, hasShares ? Shares : ShareStates.Empty,
            hasRemote ? Remote : RemoteLog.Empty);
        byte[] written = ReplicaState.Write(Members, Epochs, Producers(), parts);
        if (!hasRemote) Assert.Equal(released, written); // That part is written in a newer form.

        ProducerStates producers = new(10);
        (Membership? members, EpochHistory epochs) = ReplicaState.Read(released, producers);
        Assert.Equal(written, ReplicaState.Write(members!, epochs, producers, ReplicaState.ReadParts(released)));
    }

    [Fact]
    public void A_rewrite_keeps_all_parts()
    {
        byte[] state = ReplicaState.Write(Membership.Empty, EpochHistory.Empty, new ProducerStates(1), new(Deliveries, Shares, Remote));
        byte[] rewritten = ReplicaState.Rewrite(state, Members, Epochs, Producers());
        Assert.Equal(ReplicaState.Write(Members, Epochs, Producers(), new(Deliveries, Shares, Remote)), rewritten);
    }

    [Fact]
    public void Each_kind_of_entry_that_a_feature_has_added_has_one_part()
    {
        IEnumerable<EntryKind> added = Enum.GetValues<EntryKind>().Where(kind => kind > EntryKind.LogStart);
        Assert.Equal(added, StateParts.All.Select(part => part.Kind).Distinct().Order());
        Assert.Distinct(StateParts.All.Select(part => part.Format));
    }

    [Theory]
    [InlineData("6300000000" + RestHex, "has format 99")]
    [InlineData("06FF000000" + RestHex, "has 255 bytes")]
    public void An_unknown_or_incomplete_part_is_refused(string hex, string reason)
    {
        byte[] state = Convert.FromHexString(hex);
        Assert.Contains(reason, Assert.Throws<InvalidDataException>(() => ReplicaState.Read(state, new ProducerStates(1))).Message);
    }

    private static ProducerStates Producers()
    {
        ProducerStates producers = new(10);
        producers.Apply(new ProducerBatch(7, 1, 0, 6, 1_000), new KafkaOffset(2), new KafkaOffset(9));
        return producers;
    }
}
