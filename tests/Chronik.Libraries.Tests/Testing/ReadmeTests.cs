using Chronik.Hosting.Tests;

namespace Chronik.Testing.Tests;

public sealed class ReadmeTests
{
    [Fact]
    public Task The_test_in_the_readme_of_the_repository_passes() =>
        DocumentCode.RunTestAsync(Assert.Single(DocumentCode.Blocks(DocumentCode.Read("README.md"), "csharp")));

    [Fact]
    public void The_readme_shows_the_test_that_runs_in_the_sample()
    {
        string shown = Assert.Single(DocumentCode.Blocks(DocumentCode.Section("docs/build/testing.md", "Lose a broker"), "csharp"));
        string indented = string.Join('\n', shown.Split('\n').Select(line => line.Length > 0 ? $"    {line}" : line));
        Assert.Contains(indented, DocumentCode.Read("samples/Samples.Tests/OrderServiceTests.cs"), StringComparison.Ordinal);
    }
}
