using Chronik.Gateway.Memory;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

public sealed class AnswerMemoryTests
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(30);

    private readonly FakeTimeProvider _clock = new();
    private readonly List<int> _closed = [];
    private readonly AnswerMemory _memory;

    public AnswerMemoryTests() => _memory = new AnswerMemory(100, Grace, TimeLimit, _clock);

    [Fact]
    public void The_longest_holder_of_memory_is_closed_before_it_runs_out()
    {
        Take(1, 30);
        Take(2, 30);
        _clock.Advance(Grace);
        Take(3, 15);
        Assert.Empty(_closed);
        Take(4, 25);
        Assert.Equal([1], _closed);
        Assert.Null(Try(5, 30));
        Assert.Equal([1, 2], _closed);
        Assert.InRange(_memory.InUse, 1, 100);
    }

    [Fact]
    public void Closing_connections_count_until_they_have_released_their_memory()
    {
        AnswerLease first = Take(1, 60);
        _clock.Advance(Grace);
        Take(2, 40);
        Assert.Equal([1], _closed);
        Assert.Equal(100, _memory.InUse);
        Assert.Null(Try(3, 1));
        _memory.Return(first);
        Assert.Equal(40, _memory.InUse);
        _memory.Return(Take(3, 60));
        Assert.Equal(40, _memory.InUse);
    }

    [Fact]
    public void No_connection_is_closed_early_or_for_the_nodes_own_delay()
    {
        Take(1, 50);
        Assert.NotNull(Try(2, 50, waitsForClient: false));
        Assert.Null(Try(3, 10));
        _clock.Advance(Grace);
        Assert.Null(Try(3, 100));
        Assert.Equal([1], _closed);
    }

    [Fact]
    public void After_the_time_limit_connections_are_closed_until_half_the_memory_is_free()
    {
        Take(1, 20);
        Assert.NotNull(Try(2, 20, waitsForClient: false));
        Take(3, 30);
        _clock.Advance(TimeLimit);
        _memory.CloseOverdueHolders();
        Assert.Empty(_closed);
        _clock.Advance(TimeSpan.FromTicks(1));
        _memory.CloseOverdueHolders();
        Assert.Equal([1], _closed);
        Take(4, 10);
        _memory.CloseOverdueHolders();
        Assert.Equal([1, 2], _closed);
    }

    private AnswerLease Take(int who, long bytes)
    {
        AnswerLease? lease = Try(who, bytes);
        Assert.NotNull(lease);
        return lease;
    }

    private AnswerLease? Try(int who, long bytes, bool waitsForClient = true) =>
        _memory.TryTake(bytes, waitsForClient, () => _closed.Add(who));
}
