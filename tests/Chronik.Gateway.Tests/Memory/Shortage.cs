using Chronik.Gateway.Memory;

namespace Chronik.Gateway.Tests;

/// <summary>Other clients, which hold the reserve and most of a budget until this is disposed.</summary>
internal sealed class Shortage : IDisposable
{
    private readonly MemoryLease _reserve;
    private readonly MemoryLease _shared;

    public Shortage(GatewayHost host, long freeBytes)
    {
        MemoryBudget budget = host.Services.AnswerMemory;
        _reserve = budget.NewLease();
        _shared = budget.NewLease();
        Assert.True(_reserve.GrowToAsync(budget.Limit).IsCompleted);
        _shared.Resize(budget.Limit - host.Services.Limits.LargestAnswerBytes - freeBytes);
    }

    /// <summary>For a fetch that a test makes without a connection.</summary>
    public static FetchMemory None() => new(new MemoryBudget(long.MaxValue, reserve: 0).NewLease());

    public void Dispose()
    {
        _reserve.Dispose();
        _shared.Dispose();
    }
}
