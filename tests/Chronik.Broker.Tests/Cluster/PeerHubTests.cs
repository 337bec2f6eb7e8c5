using System.Buffers.Binary;
using Akka.Actor;
using Chronik.Broker.Liveness;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Raft;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>The hubs of two nodes, and other senders that may reach their port.</summary>
public sealed class PeerHubTests : ActorTest
{
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);
    private static readonly PartitionId Group = new(new TopicId(Guid.NewGuid()), 3);

    // With this silence limit, a slow machine neither ends a contact nor opens a send window.
    private static readonly PeerOptions LongTimeouts =
        new() { Liveness = LivenessOptions.Default with { SilenceTimeout = TimeSpan.FromHours(1) } };

    private readonly BufferPool _buffers = new();
    private readonly PeerHub _one;
    private readonly TestLink _toTwo;
    private readonly TestLink _toOne;
    private PeerHub _two;
    private bool _isCrowded;

    public PeerHubTests()
        : base(ChronikNode.DefaultConfig())
    {
        _one = Hub(One);
        _two = Hub(Two);
        _toTwo = new TestLink(() => _two);
        _toOne = new TestLink(() => _one);
    }

    protected override void AfterAll()
    {
        _one.Dispose();
        _two.Dispose();
        base.AfterAll();
    }

    [Fact]
    public async Task A_message_arrives_unchanged_and_without_a_copy_of_its_payload()
    {
        await ConnectAsync();
        IgnoreMessages<PeerStatus>();
        _two.Register(Group, TestActor, [One]);
        BufferSlice payload = _buffers.Copy([7, 8, 9]);
        RaftMessage sent = new()
        {
            Kind = MessageKind.Append,
            Flags = MessageFlags.MayVote,
            From = One,
            To = Two,
            Term = new Term(5),
            Index = new LogIndex(41),
            LogTerm = new Term(4),
            Commit = new LogIndex(40),
            Round = 77,
            Entries =
            [
                new LogEntry(new LogIndex(42), new Term(5), EntryKind.NoOp, new KafkaOffset(9), BufferSlice.Empty),
                new LogEntry(new LogIndex(43), new Term(5), EntryKind.Batch, new KafkaOffset(12), payload),
            ],
        };
        Assert.True(_one.Send(Two, Group, sent));
        payload.Release();

        PeerMessage received = await ExpectMsgAsync<PeerMessage>();
        Assert.Equal(sent with { Entries = null }, received.Message with { Entries = null });
        Assert.Equal(
            sent.Entries.Select(e => (e.Index, e.Term, e.Kind, e.NextOffset)),
            received.Message.Entries!.Select(e => (e.Index, e.Term, e.Kind, e.NextOffset)));
        Assert.Equal([7, 8, 9], received.Message.Entries![1].Payload.Span.ToArray());
        received.Release();
        await Eventually.TrueAsync(() => _buffers.LentBytes == 0);
    }

    [Fact]
    public void The_ping_timer_runs_only_while_there_are_peers()
    {
        WatchedTime time = new();
        using PeerHub hub = new(One, Guid.NewGuid(), time, _buffers, new PeerOptions());
        Assert.Equal(Timeout.InfiniteTimeSpan, time.Period);
        for (int round = 0; round < 2; round++)
        {
            hub.Connect(Two, _two.Directory, _toTwo, _toTwo);
            Assert.Equal(hub.Options.Liveness.PingInterval, time.Period);
            hub.Disconnect(Two);
            Assert.Equal(Timeout.InfiniteTimeSpan, time.Period);
        }
    }

    [Fact]
    public void A_node_without_peers_forgets_former_leaderships()
    {
        _one.Announce(Group, new LeaderEpoch(1), [One]);
        _one.Renounce(Group);
        Assert.Empty(_one.Announcements.After(0, 10));
    }

    [Fact]
    public async Task Damaged_frames_are_dropped()
    {
        await ConnectAsync();
        _two.Register(Group, TestActor, [One]);
        int seed = Random.Shared.Next();
        Random random = new(seed);
        byte[]? good = null;
        _toTwo.Damage = bytes => good = [.. bytes];
        await Eventually.TrueAsync(() => good is not null);
        _toTwo.Damage = null;
        try
        {
            for (int i = 0; i < 2_000; i++)
            {
                byte[] bytes = random.Next(3) switch
                {
                    0 => [.. good![..random.Next(good.Length)]],
                    1 => Noise(random.Next(300)),
                    _ => Flipped(),
                };
                if (random.Next(2) == 0 && bytes.Length > FrameFormat.HeaderBytes) Seal(bytes);
                _two.Receive(new PeerFrame(bytes));
            }
        }
        catch (Exception e)
        {
            throw new InvalidOperationException($"seed {seed}", e);
        }

        Assert.True(_two.Meters.RefusedFrames > 500);
        Assert.Equal(0, _buffers.LentBytes);
        await Eventually.TrueAsync(() => _two.IsAlive(One));

        byte[] Noise(int length)
        {
            byte[] bytes = new byte[length];
            random.NextBytes(bytes);
            return bytes;
        }

        byte[] Flipped()
        {
            byte[] bytes = [.. good!];
            bytes[random.Next(bytes.Length)] ^= (byte)(1 << random.Next(8));
            return bytes;
        }

        // Gives any records a valid checksum and sender.
        void Seal(byte[] bytes) => FrameFormat.Seal(bytes, new FrameHeader
        {
            Sender = One.Value,
            SenderDirectory = _one.Directory,
            ReceiverDirectory = _two.Directory,
            Cluster = _one.Cluster,
        });
    }

    [Fact]
    public async Task Pings_tell_how_far_a_node_has_applied_the_metadata()
    {
        await ConnectAsync();
        Assert.Equal(KafkaOffset.Unknown, _two.FollowedBy(One));
        _one.Followed = new KafkaOffset(5);
        await Eventually.TrueAsync(() => _two.FollowedBy(One) == new KafkaOffset(5));
        Assert.Equal(KafkaOffset.Unknown, _two.FollowedBy(new NodeId(3)));
    }

    [Fact]
    public async Task Frames_of_another_cluster_or_data_directory_are_dropped()
    {
        using PeerHub stranger = new(One, Guid.NewGuid(), TimeProvider.System, _buffers, new PeerOptions());
        stranger.SetClusterId("test");
        stranger.Connect(Two, _two.Directory, _toTwo, _toTwo);
        _two.Connect(One, _one.Directory, _toOne, _toOne);
        await Eventually.TrueAsync(() => _two.Meters.RefusedFrames > 2);
        Assert.False(_two.IsAlive(One));

        _one.SetClusterId("another");
        _one.Connect(Two, _two.Directory, _toTwo, _toTwo);
        long refused = _two.Meters.RefusedFrames;
        await Eventually.TrueAsync(() => _two.Meters.RefusedFrames > refused + 4);
        Assert.False(_two.IsAlive(One));
    }

    [Fact]
    public async Task Frames_of_a_newer_version_are_dropped_and_logged_once()
    {
        byte[] frame = new byte[FrameFormat.HeaderBytes + 1];
        FrameFormat.Seal(frame, new FrameHeader { Sender = One.Value });
        frame[4] = FrameFormat.Version + 1;
        BinaryPrimitives.WriteUInt32LittleEndian(frame, Crc32C.Compute(frame.AsSpan(sizeof(uint))));
        IActorRef peers = Sys.ActorOf(Props.Create(() => new PeersActor(_two)));
        await peers.Ask<ActorIdentity>(new Identify(null), Eventually.Timeout); // A selection drops messages until the child exists.
        ActorSelection control = Sys.ActorSelection(peers.Path / PeersActor.ControlName);
        await EventFilter.Warning(contains: $"sent a frame of version {FrameFormat.Version + 1}").ExpectOneAsync(Eventually.Timeout, () =>
        {
            control.Tell(new PeerFrame(frame));
            control.Tell(new PeerFrame(frame));
            return Eventually.TrueAsync(() => _two.Meters.RefusedFrames >= 2);
        });
    }

    [Fact]
    public async Task A_lost_peer_and_its_return_are_reported()
    {
        LetTwoNoticeSilence();
        await ConnectAsync();
        _two.Register(Group, TestActor, [One]);
        _toTwo.IsCut = true;
        await ExpectLossAsync();
        await Eventually.TrueAsync(() => !_two.IsAlive(One));
        _toTwo.IsCut = false;
        Assert.Equal(new PeerStatus(One, IsLost: false), await ExpectMsgAsync<PeerStatus>());
        _two.Disconnect(One);
        await ExpectLossAsync();

        // A return is reported twice if the peer has noticed the break, too, and its new contact number comes later.
        async Task ExpectLossAsync() =>
            Assert.Equal(new PeerStatus(One, IsLost: true), await FishForMessageAsync<PeerStatus>(status => status.IsLost));
    }

    [Fact]
    public async Task Peers_learn_the_leaders_and_forget_those_of_lost_nodes()
    {
        LetTwoNoticeSilence();
        _one.Announce(Group, new LeaderEpoch(3), [One, Two]);
        for (int i = 0; i < 3_000; i++) _one.Announce(new PartitionId(Group.Topic, 1_000 + i), new LeaderEpoch(1), [One]);
        await ConnectAsync();
        await Eventually.TrueAsync(() => _two.Leaders.Locate(new PartitionId(Group.Topic, 3_999)) is not null);
        Assert.Equal([One, Two], _two.Leaders.Locate(Group)!.Isr.AsEnumerable());

        _one.Announce(Group, new LeaderEpoch(3), [One]);
        await Eventually.TrueAsync(() => _two.Leaders.Locate(Group)!.Isr.Length == 1);
        _two.Announce(Group, new LeaderEpoch(4), [Two]);
        await Eventually.TrueAsync(() => _one.Leaders.Locate(Group)!.Leader == Two);
        _one.Renounce(new PartitionId(Group.Topic, 1_000));
        await Eventually.TrueAsync(() => _two.Leaders.Locate(new PartitionId(Group.Topic, 1_000)) is null);

        _toTwo.IsCut = true;
        await Eventually.TrueAsync(() => _two.Leaders.Locate(new PartitionId(Group.Topic, 2_000)) is null);
        Assert.Equal(Two, _two.Leaders.Locate(Group)!.Leader);
        _toTwo.IsCut = false;
        await Eventually.TrueAsync(() => _two.Leaders.Locate(new PartitionId(Group.Topic, 2_000)) is not null);
    }

    [Fact]
    public async Task A_replica_learns_that_its_leader_has_stepped_down()
    {
        await ConnectAsync();
        _one.Announce(Group, new LeaderEpoch(3), [One, Two]);
        await Eventually.TrueAsync(() => _two.Leaders.Locate(Group) is not null);
        IgnoreMessages<PeerStatus>();
        _two.Register(Group, TestActor, [One]);
        _one.Unregister(Group);
        await ExpectMsgAsync<LeaderGone>();
    }

    [Fact]
    public async Task A_full_send_window_drops_data_but_not_control_messages()
    {
        await ConnectAsync();
        TestLink bulk = new(() => _two);
        bulk.Hold();
        _one.Connect(Two, _two.Directory, _toTwo, bulk);
        IgnoreMessages<PeerStatus>();
        _two.Register(Group, TestActor, [One]);
        PooledBuffer payload = _buffers.Rent(1 << 20);
        int sent = 0;
        while (_one.Send(Two, Group, Append(payload.Slice(0, 1 << 20)))) sent++;
        payload.Release();
        Assert.Equal(16, sent);
        Assert.True(_one.Send(Two, Group, new RaftMessage { Kind = MessageKind.Vote, From = One, To = Two, Term = new Term(1) }));
        PeerMessage vote = await ExpectMsgAsync<PeerMessage>();
        Assert.Equal(MessageKind.Vote, vote.Message.Kind);

        bulk.LetGo();
        for (int i = 0; i < sent; i++) (await ExpectMsgAsync<PeerMessage>()).Release();
        await Eventually.TrueAsync(() => _one.Send(Two, Group, Append(BufferSlice.Empty)));
    }

    /// <summary>Otherwise, such a message would never leave while other messages are on their way.</summary>
    [Fact]
    public async Task A_message_larger_than_the_send_window_can_leave_while_others_are_on_their_way()
    {
        await ConnectAsync();
        TestLink bulk = new(() => _two);
        bulk.Hold();
        _one.Connect(Two, _two.Directory, _toTwo, bulk);
        PooledBuffer payload = _buffers.Rent(20 << 20);
        Assert.True(_one.Send(Two, Group, Append(payload.Slice(0, 100))));
        Assert.True(_one.Send(Two, Group, Append(payload.Slice(0, 20 << 20))));
        Assert.False(_one.Send(Two, Group, Append(payload.Slice(0, 100))));
        payload.Release();
        bulk.LetGo();
    }

    [Fact]
    public async Task On_a_crowded_node_votes_arrive_later_and_records_do_not_wait()
    {
        await ConnectAsync();
        IgnoreMessages<PeerStatus>();
        _two.Register(Group, TestActor, [One]);
        _isCrowded = true;
        for (int term = 1; term <= 2; term++)
        {
            Assert.True(_one.Send(Two, Group, new RaftMessage { Kind = MessageKind.Vote, From = One, To = Two, Term = new Term(term) }));
            Assert.Equal(term, (await ExpectMsgAsync<PeerMessage>()).Message.Term.Value);
        }

        int sender = 0;
        _one.Connect(Two, _two.Directory, _toTwo, new TestLink(() => _two) { Damage = _ => sender = Environment.CurrentManagedThreadId });
        Assert.True(_one.Send(Two, Group, Append(BufferSlice.Empty)));
        Assert.Equal(Environment.CurrentManagedThreadId, sender);
    }

    [Fact]
    public async Task Bare_pings_keep_a_contact_but_do_not_make_one()
    {
        LetTwoNoticeSilence();
        int bare = 0;
        int lost = 0;
        TestLink broken = new(() => _two) { Damage = _ => throw new IOException($"injected loss {Interlocked.Increment(ref lost)}") };
        _one.Connect(Two, _two.Directory, broken, broken, sendBare: SendBare);
        _two.Connect(One, _one.Directory, _toOne, _toOne);
        await Eventually.TrueAsync(() => Volatile.Read(ref lost) > 3);
        Assert.Equal((0, false), (bare, _two.IsAlive(One)));
        _one.Connect(Two, _two.Directory, _toTwo, _toTwo, sendBare: SendBare);
        await Eventually.TrueAsync(() => Volatile.Read(ref bare) > 20 && _two.IsAlive(One)); // Twice the silence limit.

        bool SendBare(byte[] frame)
        {
            Interlocked.Increment(ref bare);
            _two.Receive(new PeerFrame(frame));
            return true;
        }
    }

    [Fact]
    public async Task A_failed_send_does_not_affect_later_frames()
    {
        await ConnectAsync();
        TestLink bulk = new(() => _two) { Damage = _ => throw new IOException("injected") };
        _one.Connect(Two, _two.Directory, _toTwo, bulk);
        IgnoreMessages<PeerStatus>();
        _two.Register(Group, TestActor, [One]);
        long dropped = _one.Meters.DroppedMessages;
        Assert.True(_one.Send(Two, Group, Append(BufferSlice.Empty)));
        Assert.Equal(dropped + 1, _one.Meters.DroppedMessages);
        bulk.Damage = null;
        Assert.True(_one.Send(Two, Group, Append(BufferSlice.Empty)));
        (await ExpectMsgAsync<PeerMessage>()).Release();
    }

    private static RaftMessage Append(BufferSlice payload) => new()
    {
        Kind = MessageKind.Append,
        From = One,
        To = Two,
        Term = new Term(1),
        Entries = [new LogEntry(new LogIndex(1), new Term(1), EntryKind.Batch, new KafkaOffset(1), payload)],
    };

    private PeerHub Hub(NodeId id, PeerOptions? options = null)
    {
        options = (options ?? LongTimeouts) with { HasPingThread = true, IsCrowded = () => _isCrowded };
        PeerHub hub = new(id, Guid.NewGuid(), TimeProvider.System, _buffers, options);
        hub.SetClusterId("test");
        return hub;
    }

    private void LetTwoNoticeSilence()
    {
        _two.Dispose();
        _two = Hub(Two, new PeerOptions());
    }

    private async Task ConnectAsync()
    {
        _one.Connect(Two, _two.Directory, _toTwo, _toTwo);
        _two.Connect(One, _one.Directory, _toOne, _toOne);
        await Eventually.TrueAsync(() => _one.IsAlive(Two) && _two.IsAlive(One));
    }

    /// <summary>Counts how often its only timer fires.</summary>
    private sealed class WatchedTime : TimeProvider
    {
        public TimeSpan Period { get; private set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Period = period;
            return new Watched(this, System.CreateTimer(callback, state, dueTime, period));
        }

        private sealed class Watched(WatchedTime time, ITimer timer) : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period)
            {
                time.Period = period;
                return timer.Change(dueTime, period);
            }

            public void Dispose() => timer.Dispose();

            public ValueTask DisposeAsync() => timer.DisposeAsync();
        }
    }
}
