using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Raft;
using Xunit;

namespace Chronik.Broker.Tests.Transport;

/// <summary>Idle nodes send their pings through a relay. Leases and the detection of lost nodes must not suffer.</summary>
public sealed class PingRelayTests
{
    private static readonly int FirstRecord = FrameFormat.HeaderBytes;

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(12)]
    [InlineData(30)]
    public void An_idle_node_sends_at_most_two_frames_per_round_in_a_cluster_of_any_size(int nodes)
    {
        using HubCluster cluster = new(nodes);
        Assert.All(cluster.FramesPerRound(seconds: nodes), frames => Assert.InRange(frames, 1, 2));
        cluster.RunWithLeases(1_000);
        Assert.Empty(cluster.Losses);
    }

    /// <summary>The cut comes before the pings reach the relay, while they wait there, or after they have left.</summary>
    [Theory]
    [InlineData(0, true)]
    [InlineData(5, true)]
    [InlineData(50, true)]
    [InlineData(0, false)]
    [InlineData(50, false)]
    public void A_node_that_is_cut_off_is_lost_in_the_usual_time_and_the_others_keep_their_leases(int afterMs, bool isRelay)
    {
        using HubCluster cluster = new(7);
        int victim = (cluster.RunToRelay() + (isRelay ? 0 : 1)) % 7;
        cluster.Run(afterMs);
        cluster.IsCut = (from, to) => from == victim || to == victim;
        cluster.RunWithLeases(1_101, (from, to) => !cluster.IsCut(from, to));
        Assert.Equal(cluster.Pairs.Where(pair => cluster.IsCut(pair.From, pair.To)), cluster.Losses.Order());

        // The others use a relay again, and each also tries the lost node.
        Assert.All(cluster.FramesPerRound(seconds: 6).Where((_, node) => node != victim), frames => Assert.InRange(frames, 2, 3));
        cluster.IsCut = (_, _) => false;
        cluster.Run(1_000);
        Assert.All(cluster.FramesPerRound(seconds: 7), frames => Assert.InRange(frames, 1, 2));
    }

    [Fact]
    public void The_others_keep_their_leases_when_the_relays_process_ends()
    {
        using HubCluster cluster = new(7);
        int relay = cluster.RunToRelay();
        cluster.Run(5);
        cluster.IsCut = (from, to) => from == relay || to == relay;
        foreach (PeerHub hub in cluster.Hubs) hub.Disconnect(new NodeId(relay));
        cluster.RunWithLeases(2_000, (from, to) => !cluster.IsCut(from, to));
    }

    /// <summary>A node whose thread pool is stuck leaves out its rounds, but its sockets still deliver frames.</summary>
    [Fact]
    public void A_node_without_rounds_is_lost_although_it_still_receives_pings()
    {
        using HubCluster cluster = new(7);
        int stuck = (cluster.RunToRelay() + 1) % 7;
        cluster.Hubs[stuck].Dispose();
        cluster.Run(1_500);
        Assert.Equal(cluster.Pairs.Where(pair => pair.To == stuck), cluster.Losses.Where(loss => loss.Peer == stuck).Order());
    }

    [Fact]
    public void A_busy_node_pings_directly_and_is_no_relay()
    {
        using HubCluster cluster = new(7);
        Work(cluster, 0, 1);
        cluster.RunWithLeases(500);
        cluster.OnTheWay = (from, to, frame) =>
        {
            Assert.False((from == 0 || to == 0) && frame[FirstRecord] == (byte)FrameRecord.RelayedPings);
            return frame;
        };
        for (int i = 0; i < 16; i++)
        {
            Work(cluster, 0, 1);
            cluster.RunWithLeases(500);
        }

        cluster.OnTheWay = (_, _, frame) => frame;
        cluster.RunWithLeases(1_000);
        Assert.All(cluster.FramesPerRound(seconds: 7), frames => Assert.InRange(frames, 1, 2));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_broken_link_is_noticed_when_a_message_needs_it(bool isOneWay)
    {
        using HubCluster cluster = new(12);
        int relay = cluster.RunToRelay();
        (int one, int other) = ((relay + 10) % 12, (relay + 11) % 12); // Their turns as the relay are far away.
        cluster.IsCut = (from, to) => (from == one && to == other) || (!isOneWay && from == other && to == one);
        cluster.RunWithLeases(2_000);
        Work(cluster, one, other);
        cluster.RunWithLeases(1_500, (from, to) => !cluster.IsCut(from, to) && !cluster.IsCut(to, from));
        Assert.Equal(new[] { (one, other), (other, one) }.Order(), cluster.Losses.Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_broken_link_between_idle_nodes_is_noticed_when_one_of_them_is_the_relay(bool isOneWay)
    {
        using HubCluster cluster = new(7);
        cluster.IsCut = (from, to) => (from == 1 && to == 2) || (!isOneWay && from == 2 && to == 1);
        cluster.RunWithLeases(8_500, (from, to) => (from, to) is not ((1, 2) or (2, 1)));
        Assert.Equal([(1, 2), (2, 1)], cluster.Losses.Order());
        cluster.RunWithLeases(14_000, (from, to) => (from, to) is not ((1, 2) or (2, 1)));
        Assert.Equal(2, cluster.Losses.Count);
    }

    [Fact]
    public void Pings_between_data_centres_take_no_detour()
    {
        using HubCluster cluster = new(10, delayMs: (from, to) => from / 5 == to / 5 ? 1 : 70);
        cluster.OnTheWay = (from, to, frame) =>
        {
            Assert.False(from / 5 != to / 5 && frame[FirstRecord] == (byte)FrameRecord.RelayedPings);
            return frame;
        };
        cluster.RunWithLeases(10_000);
        Assert.All(cluster.FramesPerRound(seconds: 5), frames => Assert.InRange(frames, 6, 7));
    }

    [Fact]
    public void Nodes_ping_directly_once_the_network_has_become_slow()
    {
        using HubCluster cluster = new(7);
        cluster.DelayMs = (_, _) => 60;
        cluster.RunWithLeases(2_000);
        Assert.All(cluster.FramesPerRound(seconds: 7), frames => Assert.Equal(6, frames));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(37)]
    [InlineData(1_437)]
    public void Wall_clocks_that_differ_cost_no_lease(int stepMs)
    {
        using HubCluster cluster = new(8, skewMs: node => node * stepMs, delayMs: (_, _) => 8);
        cluster.RunWithLeases(16_000);
        Assert.Empty(cluster.Losses);
    }

    [Fact]
    public void A_node_of_an_older_release_gets_only_direct_pings()
    {
        using HubCluster cluster = new(7);
        int relayed = 0;
        cluster.OnTheWay = (from, to, frame) =>
        {
            if (frame[FirstRecord] != (byte)FrameRecord.RelayedPings) return from == 0 || to == 0 ? WithoutNewFields(frame) : frame;
            if (to == 0) relayed++;
            return frame;
        };
        Work(cluster, 0, 1);
        cluster.RunWithLeases(2_000);
        relayed = 0;
        Assert.All(cluster.FramesPerRound(seconds: 6).Skip(1), frames => Assert.InRange(frames, 2, 3));
        Assert.Equal(0, relayed);

        static byte[] WithoutNewFields(byte[] frame)
        {
            if (frame[FirstRecord] != (byte)FrameRecord.Ping) return frame;
            byte[] old = frame[..^(2 * sizeof(long))];
            BinaryPrimitives.WriteInt32LittleEndian(old.AsSpan(FirstRecord + 1), 5 * sizeof(long));
            return Sealed(old);
        }
    }

    [Fact]
    public void A_relayed_ping_from_another_data_directory_is_refused_and_the_others_count()
    {
        using HubCluster cluster = new(7);
        byte[] directory = cluster.Hubs[1].Directory.ToByteArray();
        int relay = cluster.RunToRelay();
        int receiver = relay == 2 ? 3 : 2;
        Assert.NotEqual(1, relay);
        cluster.OnTheWay = (_, to, frame) =>
        {
            if (to != receiver) return frame;
            int at = frame.AsSpan().IndexOf(directory) - (int)Marshal.OffsetOf<FrameHeader>(nameof(FrameHeader.SenderDirectory));
            byte[] ping = frame[at..(at + BinaryPrimitives.ReadInt32LittleEndian(frame.AsSpan(at - sizeof(int))))];
            FrameFormat.Seal(ping, MemoryMarshal.Read<FrameHeader>(ping) with { SenderDirectory = Guid.NewGuid() });
            ping.CopyTo(frame, at);
            return Sealed(frame);
        };
        PeerHub hub = cluster.Hubs[receiver];
        long roundBefore = hub.Now - (TimeSpan.TicksPerSecond / 10);
        cluster.Run(50);
        Assert.Equal(1, hub.Meters.RefusedFrames);
        Assert.Equal(
            Enumerable.Range(0, 7).Except([1, receiver]),
            Enumerable.Range(0, 7).Where(peer => hub.ConfirmedAt(new NodeId(peer), long.MaxValue) >= roundBefore));
    }

    [Fact]
    public void Damaged_relayed_pings_are_dropped()
    {
        using HubCluster cluster = new(5);
        Random random = new(1);
        cluster.OnTheWay = (_, _, frame) =>
        {
            if (frame[FirstRecord] != (byte)FrameRecord.RelayedPings || random.Next(10) > 0) return frame;
            frame[random.Next(FirstRecord, frame.Length)] ^= (byte)(1 << random.Next(8));
            return Sealed(frame);
        };
        cluster.Run(100_000);
        Assert.InRange(cluster.Hubs.Sum(hub => hub.Meters.RefusedFrames), 100, long.MaxValue);
        Assert.Empty(cluster.Losses);
    }

    private static void Work(HubCluster cluster, int from, int to) => cluster.Hubs[from].Send(
        new NodeId(to), PartitionId.Metadata,
        new RaftMessage { Kind = MessageKind.Vote, From = new NodeId(from), To = new NodeId(to), Term = new Term(1) });

    private static byte[] Sealed(byte[] frame)
    {
        FrameFormat.Seal(frame, MemoryMarshal.Read<FrameHeader>(frame));
        return frame;
    }
}
