namespace Chronik.Architecture.Tests;

public sealed class FormattingTests
{
    // Windows limits a command line to 32,767 characters.
    private const int FilesPerCommand = 200;

    private static readonly ExternalTool Dotnet = new("dotnet", "--version", "the .NET SDK has it");

    [Fact]
    public void Changed_files_are_formatted()
    {
        foreach (string[] files in ChangedFiles.Paths.Chunk(FilesPerCommand))
        {
            AssertFormatted(files);
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    public void All_files_are_formatted() => AssertFormatted(["src/", "tests/", "bench/", "samples/", ".site/"]);

    private static void AssertFormatted(string[] paths)
    {
        (int code, string output) = Dotnet.Run(
            "", ["format", "whitespace", "--folder", "--verify-no-changes", "--include", .. paths]);
        Assert.True(code == 0, $"`dotnet format whitespace --folder --include FILE` repairs these:\n{output}");
    }
}
