namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>Samples of a resource that must level off under a steady load.</summary>
/// <param name="name">The resource and its unit.</param>
/// <param name="allowance">The growth that is no leak.</param>
/// <param name="measure">Reads the present use.</param>
internal sealed class Growth(string name, long allowance, Func<long> measure)
{
    private readonly List<long> _samples = [];

    public void Sample() => _samples.Add(measure());

    /// <summary>Compares the first third with the last. Only the lowest late sample counts, because cleanup comes in steps.</summary>
    public void AssertLevel()
    {
        int third = _samples.Count / 3;
        long growth = _samples.TakeLast(third).Min() - _samples.Take(third).Max();
        Assert.True(growth <= allowance, $"A growth of {growth}, where {allowance} is allowed, in {this}");
    }

    public override string ToString() => $"{name}: {string.Join(' ', _samples)}";
}
