using System.Runtime.CompilerServices;

namespace Chronik.Hosting.Tests;

public sealed class PageTests
{
    [Fact]
    public void The_page_shows_the_sample()
    {
        string program = File.ReadAllText(Path.Combine(Repository(), "samples", "Shop", "Program.cs"));
        string page = File.ReadAllText(Path.Combine(Repository(), "docs", "build", "actors.md"));
        Assert.Contains($"```csharp\n{program}```", page, StringComparison.Ordinal);
    }

    private static string Repository([CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", ".."));
}
