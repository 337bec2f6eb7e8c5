using Xunit.Sdk;

namespace Chronik.EndToEnd.Tests.Soak;

public sealed class GrowthTests
{
    [Fact]
    public void A_leak_fails() => Assert.Throws<TrueException>(Sampled(10, 15, 20, 25, 30, 35).AssertLevel);

    [Fact]
    public void A_start_and_a_late_cleanup_pass() => Sampled(1, 20, 60, 20, 25, 60).AssertLevel();

    private static Growth Sampled(params long[] values)
    {
        Queue<long> left = new(values);
        Growth growth = new("handles", allowance: 10, left.Dequeue);
        while (left.Count > 0) growth.Sample();
        return growth;
    }
}
