using System.Text;

namespace Chronik.Cli.Tests;

/// <summary>Runs command lines as they are written, with a folder, profiles and variables of its own.</summary>
internal sealed class UserShell : IDisposable
{
    public UserShell() => Variables[ProfileStore.FolderVariable] = Path.Combine(Folder, "profiles");

    public string Folder { get; } = Directory.CreateTempSubdirectory("chronik-shell-").FullName;

    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>The options of the last command.</summary>
    public CommonOptions? Last { get; private set; }

    public void Dispose() => Directory.Delete(Folder, recursive: true);

    public void Write(string name, string text) => File.WriteAllText(Path.Combine(Folder, name), text);

    /// <param name="line">~ stands for the folder.</param>
    public async Task<Answer> RunAsync(string line, string input = "")
    {
        MemoryStream output = new();
        StringWriter errors = new();
        using CancellationTokenSource limit = new(Eventually.Timeout);
        string[] args = [.. line.Split(' ').Select(word => word.Replace("~", Folder, StringComparison.Ordinal))];
        int code;
        using (Terminal terminal = NewTerminal(new MemoryStream(Encoding.UTF8.GetBytes(input)), output, errors))
        {
            Last = new CommonOptions(terminal);
            code = await CommandTree.RunAsync(args, terminal, Last, limit.Token);
        }

        return new Answer(code, Encoding.UTF8.GetString(output.ToArray()), errors.ToString());
    }

    /// <param name="errors">A pattern; by default, there must be none.</param>
    public async Task<string> ExpectAsync(string line, int code = 0, string errors = "^$")
    {
        Answer answer = await RunAsync(line);
        Assert.True(answer.Code == code, $"{line}: {answer}");
        Assert.Matches(errors, answer.Errors);
        return answer.Output;
    }

    public Terminal NewTerminal(Stream input, Stream output, TextWriter errors) =>
        new(input, output, errors) { Variables = name => Variables.GetValueOrDefault(name) };
}
