using Xunit;
using Xunit.Abstractions;

[assembly: TestCollectionOrderer("Chronik.Simulation.Scenarios.LongestFirst", "Chronik.Simulation")]

namespace Chronik.Simulation.Scenarios;

/// <summary>The tests of a class run one after the other. The longest classes start first, so that none runs alone at the end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] Longest = [nameof(PlantTests), nameof(WorldTests), nameof(SeedTests), nameof(StoreTests)];

    // For the other classes, the cast turns -1 into the last place.
    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderBy(collection => (uint)Array.IndexOf(Longest, collection.DisplayName.Split('.')[^1]));
}
