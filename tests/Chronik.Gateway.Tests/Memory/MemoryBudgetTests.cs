using Chronik.Gateway.Memory;

namespace Chronik.Gateway.Tests;

/// <summary>The shared part has 8,000 bytes, of which a lease leaves up to 1,000 for smaller ones.</summary>
public sealed class MemoryBudgetTests
{
    private readonly MemoryBudget _budget = new(limit: 12_000, reserve: 4_000);

    [Fact]
    public void Large_leases_leave_room_for_small_ones()
    {
        Take(7_000);
        Assert.False(_budget.NewLease().TryGrowTo(100));
        Take(10);
        Assert.Equal(7_010, _budget.InUse);
    }

    [Fact]
    public async Task The_smallest_waiter_gets_the_shared_part_and_the_oldest_gets_the_reserve()
    {
        MemoryLease full = Take(7_000);
        MemoryLease reserve = await TakeReserveAsync();
        Task<bool> oldest = _budget.NewLease().GrowToAsync(6_000);
        Task<bool> large = _budget.NewLease().GrowToAsync(3_000);
        Task<bool> small = _budget.NewLease().GrowToAsync(500);
        full.Resize(6_000);
        Assert.Equal((false, false, true), (oldest.IsCompleted, large.IsCompleted, small.IsCompleted));
        reserve.Dispose();
        Assert.Equal((true, false), (oldest.IsCompleted, large.IsCompleted));
    }

    [Fact]
    public async Task A_lease_does_not_overtake_a_waiter_of_its_size()
    {
        Take(6_400);
        await TakeReserveAsync();
        MemoryLease first = _budget.NewLease();
        Task<bool> turn = first.GrowToAsync(1_000);
        Assert.False(_budget.NewLease().TryGrowTo(550));
        first.CancelWait();
        Assert.False(await turn);
        Take(550);
    }

    [Fact]
    public async Task The_lease_with_the_reserve_grows_to_any_size_and_leaves_the_reserve_to_others_when_it_fits_elsewhere()
    {
        MemoryLease lease = Take(5_000);
        Assert.True(await lease.GrowToAsync(9_000));
        Take(6_000);
        Assert.True(lease.TryGrowTo(50_000));
        lease.Resize(100);
        await TakeReserveAsync();
        Assert.Equal((false, 15_100), (lease.IsReserve, _budget.InUse));
    }

    [Fact]
    public async Task A_disposed_lease_takes_nothing()
    {
        MemoryLease reserve = await TakeReserveAsync();
        MemoryLease lease = Take(100);
        Task<bool> turn = lease.GrowToAsync(9_000);
        lease.Dispose();
        lease.Resize(100);
        Assert.False(await turn || lease.TryGrowTo(1) || await lease.GrowToAsync(1));
        reserve.Dispose();
        Assert.Equal((0, false), (_budget.InUse, _budget.HasWaiters));
    }

    [Fact]
    public void Leases_that_grow_in_steps_all_finish_within_the_limit()
    {
        for (int seed = 0; seed < 200; seed++)
        {
            Random random = new(seed);
            List<(MemoryLease Lease, int Goal)> open =
                [.. Enumerable.Range(0, 40).Select(_ => (_budget.NewLease(), random.Next(1, 4_001)))];
            while (open.Count > 0)
            {
                (MemoryLease Lease, int Goal)[] running = [.. open.Where(one => !one.Lease.IsWaiting)];
                Assert.NotEmpty(running);
                (MemoryLease lease, int goal) = running[random.Next(running.Length)];
                if (lease.Bytes < goal) _ = lease.GrowToAsync(random.Next((int)lease.Bytes + 1, goal + 1));
                else if (open.Remove((lease, goal))) lease.Dispose();
                Assert.Equal(open.Sum(one => one.Lease.Bytes), _budget.InUse);
                Assert.InRange(_budget.InUse, 0, _budget.Limit);
            }
        }
    }

    private MemoryLease Take(long bytes)
    {
        MemoryLease lease = _budget.NewLease();
        Assert.True(lease.TryGrowTo(bytes));
        return lease;
    }

    private async Task<MemoryLease> TakeReserveAsync()
    {
        MemoryLease lease = _budget.NewLease();
        Assert.True(await lease.GrowToAsync(9_000) && lease.IsReserve);
        return lease;
    }
}
