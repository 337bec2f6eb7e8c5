namespace Chronik.Architecture.Tests;

/// <summary>The C# files that are new or differ from the last commit. The slower checks read only these; .ci/run checks all.</summary>
internal static class ChangedFiles
{
    private static readonly ExternalTool Git = new("git", "--version", "Debian's package git has it");

    /// <summary>Paths relative to the root. There are none without Git, or in an unpacked archive.</summary>
    public static IReadOnlyList<string> Paths { get; } = Find();

    private static string[] Find()
    {
        if (Git.SkipReason is not null || !Repository.Exists(".git"))
        {
            return [];
        }

        string[] changed = List("diff", "--name-only", "HEAD");
        string[] untracked = List("ls-files", "--others", "--exclude-standard");
        return [.. changed.Concat(untracked).Where(Repository.Exists)];
    }

    private static string[] List(params string[] command)
    {
        (int code, string output) = Git.Run("", [.. command, "-z", "--", "*.cs"]);
        Assert.True(code == 0, output);
        return output.Split('\0')[..^1]; // Git's warnings follow the last path.
    }
}
