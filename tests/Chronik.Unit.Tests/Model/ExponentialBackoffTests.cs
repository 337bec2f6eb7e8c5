namespace Chronik.Model.Tests;

public sealed class ExponentialBackoffTests
{
    [Theory]
    [InlineData(int.MinValue, 100, 100)]
    [InlineData(1, 100, 100)]
    [InlineData(4, 100, 800)]
    [InlineData(5, 100, 1_000)]
    [InlineData(int.MaxValue, 100, 1_000)]
    [InlineData(int.MaxValue, 0, 0)]
    public void The_pause_doubles_up_to_its_limit(int failures, int firstMs, int expectedMs) => Assert.Equal(
        expectedMs, ExponentialBackoff.After(failures, TimeSpan.FromMilliseconds(firstMs), TimeSpan.FromSeconds(1)).TotalMilliseconds);
}
