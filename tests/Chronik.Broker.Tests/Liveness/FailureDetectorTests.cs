using Chronik.Broker.Liveness;
using Chronik.Model;
using Xunit;

namespace Chronik.Broker.Tests.Liveness;

/// <summary>A node's conclusions from the pings of a peer. A timestamp is 50 ms, so pings come every 2.</summary>
public sealed class FailureDetectorTests : IFailureDetectorEffects
{
    private const long Silence = 20;
    private const long Start = 100;

    private static readonly NodeId Peer = new(2);

    private readonly List<string> _reports = [];
    private readonly FailureDetector _detector;
    private readonly PeerContact _contact;
    private long _now = Start;
    private int _pings;

    public FailureDetectorTests()
    {
        _detector = new FailureDetector(LivenessOptions.Default, timestampsPerSecond: Silence, this);
        _contact = _detector.Add(Peer, number: 1, Start);
    }

    [Fact]
    public void A_peer_is_alive_once_both_nodes_hear_each_other()
    {
        Receive(new PingTimes(SentAt: 50, Echo: 0, Number: 0));
        Assert.False(_detector.IsAlive(Peer));
        Assert.Equal(1, _pings);
        Assert.Equal(new PingTimes(Start, Echo: 50, Number: 1), _contact.NextPing(Start));

        Receive(new PingTimes(SentAt: 51, Echo: Start, Number: 5));
        Assert.Null(_detector.LostSince(Peer, Start));
        Assert.Equal(["back"], _reports);
    }

    [Fact]
    public void A_node_that_has_paused_blames_no_peer_for_the_silence()
    {
        Ping();
        Pause(until: 500);
        Assert.Equal(["back"], _reports);
        Assert.Equal(Silence, SilenceUntilLost());
    }

    [Fact]
    public void A_peer_whose_clock_was_set_back_is_confirmed_again()
    {
        Receive(new PingTimes(SentAt: 1_000_000, Echo: 99, Number: 5));
        Assert.Equal(99, _detector.ConfirmedAt(Peer, since: 100));

        Pause(until: 500); // So this node does not notice that the peer was away.
        while (_now < 540)
        {
            Wait(1);
            Receive(new PingTimes(SentAt: _now - 500, Echo: _now - 1, Number: 9));
        }

        Assert.True(_detector.IsAlive(Peer));
        Assert.Equal(539, _detector.ConfirmedAt(Peer, since: 530));
    }

    [Theory]
    [InlineData(99)] // The peer has got no ping since.
    [InlineData(101)]
    public void A_new_number_ends_older_leases_with_the_ping_that_reports_it(long echo)
    {
        Receive(new PingTimes(SentAt: 50, Echo: 99, Number: 5));
        Wait(2);
        Receive(new PingTimes(SentAt: 52, echo, Number: 6));
        Assert.Equal(["back", "back"], _reports);
        Assert.Equal(0, _detector.ConfirmedAt(Peer, since: 101));
        Wait(2);
        Receive(new PingTimes(SentAt: 54, Echo: 103, Number: 6));
        Assert.Equal(["back", "back"], _reports);
        Assert.Equal(0, _detector.ConfirmedAt(Peer, since: 101));
        Assert.Equal(103, _detector.ConfirmedAt(Peer, since: 103));
    }

    [Fact]
    public void A_lost_peer_confirms_nothing()
    {
        Ping();
        Wait(Silence + 5);
        Assert.Equal(["back", "lost"], _reports);
        Assert.Equal(Start + Silence, _detector.LostSince(Peer, _now));
        Assert.Equal(0, _detector.ConfirmedAt(Peer, since: Start));
    }

    [Fact]
    public void A_late_ping_of_a_former_node_does_not_count_for_the_new_one()
    {
        Ping();
        _detector.Remove(_contact, _now);
        _detector.Add(Peer, number: 7, _now);
        Ping();
        Assert.False(_detector.IsAlive(Peer));
        Assert.Equal(0, _detector.ConfirmedAt(Peer, since: Start));
        Assert.Equal(["back", "lost"], _reports);
    }

    [Fact]
    public void A_delayed_ping_is_ignored()
    {
        Receive(new PingTimes(SentAt: 50, Echo: 99, Number: 5));
        Wait(1);
        Receive(new PingTimes(SentAt: 49, Echo: 98, Number: 0));
        Assert.True(_detector.IsAlive(Peer));
    }

    [Theory]
    [InlineData(2, Silence)] // The interval of pings.
    [InlineData(15, 56)] // Four times the pause, less what fades meanwhile.
    [InlineData(60, 92)] // The highest limit.
    [InlineData(101, Silence)] // An outage.
    public void A_pause_raises_the_limit_for_the_next_silence(long pause, long limit)
    {
        Ping();
        Wait(pause);
        Ping();
        Assert.InRange(SilenceUntilLost(), limit - 3, limit);
    }

    [Fact]
    public void A_raised_limit_fades()
    {
        Ping();
        Wait(58);
        while (_now < 800)
        {
            Wait(2);
            Ping();
        }

        Assert.Equal(Silence, SilenceUntilLost());
    }

    [Fact]
    public void The_time_without_a_connection_is_no_pause()
    {
        Ping();
        _detector.Close(_contact, _now);
        Wait(60);
        Ping();
        Assert.Equal(Silence, SilenceUntilLost());
    }

    [Fact]
    public void A_stall_ends_the_peers_leases_and_is_repeated_until_it_ends()
    {
        Ping();
        long number = _contact.NextPing(_now).Number;
        long since = _now + 2;
        for (int i = 0; i < 25; i++)
        {
            Wait(2);
            Receive(new PingTimes(_now, _now - 1, Number: 5), isStalled: true);
        }

        Assert.Equal(number + 1, _contact.NextPing(_now).Number);
        Assert.Equal((true, false, since), (_detector.IsAlive(Peer), _detector.IsResponsive(Peer, _now), _detector.StalledSince(Peer)));
        Wait(2);
        Ping();
        Assert.Equal(["back", "stalled", "doubt", "resumed"], _reports);
        Assert.Equal((true, null), (_detector.IsResponsive(Peer, _now), _detector.StalledSince(Peer)));
    }

    [Fact]
    public void Neither_a_late_ping_nor_a_new_contact_number_ends_a_stall()
    {
        Ping();
        Wait(2);
        Receive(new PingTimes(_now, _now - 1, Number: 5), isStalled: true);
        Receive(new PingTimes(_now - 1, _now - 2, Number: 5));
        Receive(new PingTimes(_now + 1, _now - 1, Number: 6), isStalled: true);
        Assert.Equal(["back", "stalled"], _reports);
    }

    [Fact]
    public void A_stalled_peer_that_was_lost_is_reported_as_stalled_again()
    {
        Receive(new PingTimes(_now, _now - 1, Number: 5), isStalled: true);
        _detector.Close(_contact, _now);
        Receive(new PingTimes(_now + 1, _now - 1, Number: 6), isStalled: true);
        Assert.Equal(["back", "stalled", "lost", "back", "stalled"], _reports);
    }

    void IFailureDetectorEffects.Ping(NodeId peer) => _pings++;

    void IFailureDetectorEffects.PeerLost(NodeId peer) => _reports.Add("lost");

    void IFailureDetectorEffects.PeerBack(NodeId peer) => _reports.Add("back");

    void IFailureDetectorEffects.PeerStalled(NodeId peer, bool isStalled) => _reports.Add(isStalled ? "stalled" : "resumed");

    void IFailureDetectorEffects.DoubtLeaders(NodeId peer) => _reports.Add("doubt");

    private void Ping() => Receive(new PingTimes(SentAt: _now, Echo: _now - 1, Number: 5));

    private void Receive(PingTimes ping, bool isStalled = false)
    {
        _detector.OnHeard(_contact, _now);
        _detector.OnPing(_contact, ping, _now, isStalled);
    }

    private void Wait(long time)
    {
        for (long end = _now + time; _now < end;) _detector.RunPingRound(++_now);
    }

    private void Pause(long until) => _detector.RunPingRound(_now = until);

    private long SilenceUntilLost()
    {
        long since = _now;
        while (_detector.IsAlive(Peer) && _now < since + 1_000) Wait(1);
        return _now - since;
    }
}
