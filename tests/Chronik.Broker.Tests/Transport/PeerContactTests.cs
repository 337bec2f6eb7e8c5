using Chronik.Broker.Transport;
using Xunit;

namespace Chronik.Broker.Tests.Transport;

/// <summary>A node's conclusions from the pings of a peer.</summary>
public sealed class PeerContactTests
{
    private const long Silence = 20;

    private readonly PeerContact _contact = new(number: 1, new SilenceLimit(Silence));

    [Fact]
    public void A_peer_whose_clock_was_set_back_is_confirmed_again()
    {
        _contact.Hear(now: 100);
        _contact.Take(sentAt: 1_000_000, echo: 99, number: 5, now: 100);
        Assert.Equal(99, _contact.ConfirmedAt(since: 100));

        // This process was suspended, and did not notice that the peer was away.
        _contact.Excuse(now: 500);
        for (long now = 501; now <= 540; now++)
        {
            _contact.Hear(now);
            _contact.Take(sentAt: now - 500, echo: now - 1, number: 9, now);
            _contact.EndIfSilent(now);
        }

        Assert.True(_contact.IsAlive);
        Assert.Equal(539, _contact.ConfirmedAt(since: 530));
    }

    [Theory]
    [InlineData(99)] // The peer has got no ping since.
    [InlineData(101)]
    public void A_new_number_ends_older_leases_with_the_ping_that_reports_it(long echo)
    {
        _contact.Hear(now: 100);
        _contact.Take(sentAt: 50, echo: 99, number: 5, now: 100);
        Assert.Equal(ContactChange.Renewed, _contact.Take(sentAt: 52, echo, number: 6, now: 102));
        Assert.Equal(0, _contact.ConfirmedAt(since: 101));
        Assert.Equal(ContactChange.None, _contact.Take(sentAt: 54, echo: 103, number: 6, now: 104));
        Assert.Equal(0, _contact.ConfirmedAt(since: 101));
        Assert.Equal(103, _contact.ConfirmedAt(since: 103));
    }

    [Fact]
    public void A_lost_peer_confirms_nothing()
    {
        _contact.Hear(now: 100);
        _contact.Take(sentAt: 50, echo: 99, number: 5, now: 100);
        Assert.Equal(ContactChange.Lost, _contact.EndIfSilent(100 + Silence));
        Assert.Equal(0, _contact.ConfirmedAt(since: 100));
    }

    [Fact]
    public void A_delayed_ping_is_ignored()
    {
        _contact.Hear(now: 100);
        _contact.Take(sentAt: 50, echo: 99, number: 5, now: 100);
        _contact.EndIfSilent(100);
        _contact.Take(sentAt: 49, echo: 98, number: 0, now: 101);
        Assert.True(_contact.IsAlive);
    }

    [Theory]
    [InlineData(2, Silence)] // The interval of pings.
    [InlineData(15, 56)] // Four times the pause, less what fades meanwhile.
    [InlineData(60, 92)] // The highest limit.
    [InlineData(101, Silence)] // An outage.
    public void A_pause_raises_the_limit_for_the_next_silence(long pause, long limit)
    {
        Ping(100);
        Ping(100 + pause);
        Assert.InRange(SilenceUntilLost(100 + pause), limit - 3, limit);
    }

    [Fact]
    public void A_raised_limit_fades()
    {
        Ping(100);
        for (long now = 160; now <= 800; now += 2) Ping(now);
        Assert.Equal(Silence, SilenceUntilLost(800));
    }

    [Fact]
    public void The_time_without_a_connection_is_no_pause()
    {
        Ping(100);
        _contact.End();
        Ping(160);
        Assert.Equal(Silence, SilenceUntilLost(160));
    }

    private void Ping(long now)
    {
        _contact.Hear(now);
        _contact.Take(sentAt: now, echo: now - 1, number: 5, now);
    }

    private long SilenceUntilLost(long since) =>
        Enumerable.Range(0, 1_000).First(silence => _contact.EndIfSilent(since + silence) == ContactChange.Lost);
}
