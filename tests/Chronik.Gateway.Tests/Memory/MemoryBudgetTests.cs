using Chronik.Gateway.Memory;

namespace Chronik.Gateway.Tests;

public sealed class MemoryBudgetTests
{
    [Fact]
    public async Task Waiting_requests_get_released_memory_in_order()
    {
        MemoryBudget budget = new(limit: 150, reserve: 50);
        Assert.True(budget.TryTake(100));
        Task<MemoryLease> reserve = budget.TakeAsync(10, 50, default).AsTask();
        Assert.Equal(new MemoryLease(50, IsReserve: true), await reserve);
        Task<MemoryLease> first = budget.TakeAsync(60, 60, default).AsTask();
        Task<MemoryLease> second = budget.TakeAsync(30, 30, default).AsTask();
        Assert.True(budget.HasWaiters);
        Assert.False(budget.TryTake(1));
        budget.Return(new MemoryLease(30, IsReserve: false));
        Assert.False(first.IsCompleted || second.IsCompleted);
        budget.Return(new MemoryLease(40, IsReserve: false));
        Assert.Equal(new MemoryLease(60, IsReserve: false), await first);
        budget.Return(await reserve);
        Assert.Equal(new MemoryLease(30, IsReserve: true), await second);
        Assert.Equal(120, budget.InUse);
        Assert.False(budget.HasWaiters);
    }

    [Fact]
    public async Task A_cancelled_request_takes_no_memory_and_lets_the_next_one_continue()
    {
        MemoryBudget budget = new(limit: 150, reserve: 50);
        Assert.True(budget.TryTake(60));
        MemoryLease reserve = await budget.TakeAsync(100, 50, default);
        using CancellationTokenSource cancellation = new();
        Task<MemoryLease> large = budget.TakeAsync(90, 90, cancellation.Token).AsTask();
        Task<MemoryLease> small = budget.TakeAsync(40, 40, default).AsTask();
        Assert.False(small.IsCompleted);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => large);
        Assert.Equal(new MemoryLease(40, IsReserve: false), await small);
        budget.Return(reserve);
        budget.Return(await small);
        budget.Return(new MemoryLease(60, IsReserve: false));
        Assert.Equal(0, budget.InUse);
    }
}
