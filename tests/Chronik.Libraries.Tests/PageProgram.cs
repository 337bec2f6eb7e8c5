namespace Chronik.Hosting.Tests;

/// <summary>The only piece of C# in a page, for a test to run against its own broker.</summary>
internal sealed record PageProgram(string Code)
{
    public static PageProgram Of(string page) => new(Assert.Single(DocumentCode.Blocks(DocumentCode.Read(page), "csharp")));

    /// <summary>Fails if the page no longer has that text. The test would otherwise check something else than it says.</summary>
    public PageProgram With(string text, string replacement)
    {
        Assert.Contains(text, Code, StringComparison.Ordinal);
        return new PageProgram(Code.Replace(text, replacement, StringComparison.Ordinal));
    }

    /// <summary>Runs the program to its end, and returns the lines that it has printed.</summary>
    public async Task<List<string>> RunAsync(string servers, Func<Task>? readLine = null)
    {
        List<string> lines = [];
        await DocumentCode.RunProgramAsync(With("localhost:9092", servers).Code, [], lines.Add, ReadLine).WaitAsync(Eventually.Timeout);
        return lines;

        string ReadLine()
        {
            readLine?.Invoke().GetAwaiter().GetResult();
            return "";
        }
    }
}
