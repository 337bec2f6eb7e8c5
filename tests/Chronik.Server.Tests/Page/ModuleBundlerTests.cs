using Chronik.WebConsole;

namespace Chronik.Server.Tests.Page;

/// <summary>How the console's modules become one script.</summary>
public sealed class ModuleBundlerTests
{
    [Fact]
    public void Files_with_CRLF_give_the_same_script_without_imports_and_exports()
    {
        string script = Join("\r\n");
        Assert.DoesNotMatch(@"(?m)^(import|export)\b", script);
        Assert.Equal(Join("\n"), script.Replace("\r\n", "\n", StringComparison.Ordinal));
    }

    private static string Join(string lineEnd) => ModuleBundler.Join("page", name =>
    {
        using StreamReader file = new(typeof(ModuleBundler).Assembly.GetManifestResourceStream($"page/{name}")!);
        return file.ReadToEnd().ReplaceLineEndings(lineEnd);
    });
}
