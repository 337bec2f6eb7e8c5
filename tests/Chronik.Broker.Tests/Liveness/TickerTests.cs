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

    [Theory]
    [InlineData(200, 20)]
    [InlineData(201, 5)]
    public void Only_a_crowded_node_gives_calm_followers_fewer_ticks(int awake, int ticksOfCalm)
    {
        FakeTimeProvider time = new();
        using Ticker ticker = new(time, LivenessOptions.Default);
        Replica[] replicas = [.. Enumerable.Range(0, awake).Select(_ => new Replica())];
        foreach (Replica replica in replicas) ticker.Wake(replica, new Tick { IsCalm = replica == replicas[0] });
        for (int i = 0; i < 20; i++)
        {
            time.Advance(Interval);
            foreach (Replica replica in replicas) replica.Ticks.LastOrDefault()?.Taken();
        }

        Assert.Equal((ticksOfCalm, 20), (replicas[0].Ticks.Count, replicas[1].Ticks.Count));
        ticker.Sleep(replicas[1]);
        Assert.False(ticker.IsCrowded);
    }

    private sealed class Replica : MinimalActorRef
    {
        public List<Tick> Ticks { get; } = [];

        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / Guid.NewGuid().ToString("N");

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender) => Ticks.Add((Tick)message);
    }
}
