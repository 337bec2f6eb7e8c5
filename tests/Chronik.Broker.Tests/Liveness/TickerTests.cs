using Akka.Actor;
using Chronik.Broker.Liveness;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Liveness;

/// <summary>The clock of a node's Raft groups.</summary>
public sealed class TickerTests
{
    private static readonly TimeSpan Interval = LivenessOptions.Default.Tick;

    [Fact]
    public void Ticks_do_not_pile_up_at_a_busy_replica()
    {
        FakeTimeProvider time = new();
        using Ticker ticker = new(time, LivenessOptions.Default);
        Replica busy = new();
        Replica idle = new();
        ticker.Wake(busy, new Tick());
        ticker.Wake(idle, new Tick());
        for (int i = 0; i < 20; i++)
        {
            time.Advance(Interval);
            idle.Ticks[^1].Taken();
        }

        Assert.Equal((1, 20), (busy.Ticks.Count, idle.Ticks.Count));
        busy.Ticks[0].Taken();
        time.Advance(Interval);
        Assert.Equal(2, busy.Ticks.Count);
    }

    [Fact]
    public void Ten_ticks_outlast_a_lease_although_the_process_pauses_while_it_sends_the_first()
    {
        FakeTimeProvider time = new();
        using Ticker ticker = new(time, LivenessOptions.Default);
        List<DateTimeOffset> arrivals = [];
        Replica voter = new()
        {
            OnTick = tick =>
            {
                if (arrivals.Count == 0) time.Advance(20 * Interval);
                arrivals.Add(time.GetUtcNow());
                tick.Taken();
            },
        };
        ticker.Wake(voter, new Tick());
        for (int i = 0; i < 12; i++) time.Advance(Interval);
        Assert.InRange(arrivals[9] - arrivals[0], 8.5 * Interval, 10 * Interval);
    }

    [Fact]
    public void A_node_is_crowded_while_more_than_200_groups_are_awake()
    {
        using Ticker ticker = new(new FakeTimeProvider(), LivenessOptions.Default);
        Replica[] replicas = [.. Enumerable.Range(0, 201).Select(_ => new Replica())];
        foreach (Replica replica in replicas) ticker.Wake(replica, new Tick());
        Assert.True(ticker.IsCrowded);
        ticker.Sleep(replicas[0]);
        Assert.False(ticker.IsCrowded);
    }

    private sealed class Replica : MinimalActorRef
    {
        public List<Tick> Ticks { get; } = [];

        public Action<Tick>? OnTick { get; init; }

        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / Guid.NewGuid().ToString("N");

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender)
        {
            Ticks.Add((Tick)message);
            OnTick?.Invoke((Tick)message);
        }
    }
}
