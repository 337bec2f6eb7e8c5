using Chronik.EndToEnd.Tests.Clusters;
using Xunit.Abstractions;

[assembly: TestCollectionOrderer("Chronik.EndToEnd.Tests.LongestFirst", "Chronik.EndToEnd.Tests")]

namespace Chronik.EndToEnd.Tests;

/// <summary>Two collections run at a time. The longest one starts first, so that it is not the last to end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderByDescending(collection => collection.DisplayName == Scenario.Collection);
}
