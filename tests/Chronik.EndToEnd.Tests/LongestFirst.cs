using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Illness;
using Xunit.Abstractions;

[assembly: TestCollectionOrderer("Chronik.EndToEnd.Tests.LongestFirst", "Chronik.EndToEnd.Tests")]

namespace Chronik.EndToEnd.Tests;

/// <summary>Two collections run at a time. The longest two start first, so that they are not the last to end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderByDescending(collection => collection.DisplayName == Scenario.Collection)
            .ThenByDescending(collection => collection.DisplayName.EndsWith(nameof(IllnessTests), StringComparison.Ordinal));
}
