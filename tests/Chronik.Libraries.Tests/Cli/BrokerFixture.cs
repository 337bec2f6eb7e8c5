using System.Text;
using System.Text.RegularExpressions;
using Chronik.Testing;

namespace Chronik.Cli.Tests;

/// <summary>A broker for all tests of a class; each test has its own topics and groups.</summary>
public sealed class BrokerFixture : IAsyncLifetime
{
    private ChronikBroker? _broker;

    internal ChronikBroker Broker => _broker!;

    public async Task InitializeAsync() => _broker = await ChronikBroker.StartAsync(options => options.SchemaRegistry = true);

    public async Task DisposeAsync() => await _broker!.DisposeAsync();

    /// <summary>Runs a command; returns its exit code and output.</summary>
    internal Task<Answer> RunAsync(string command, string input = "", bool isPerson = false, CancellationToken stop = default) =>
        RunAsync(command, new MemoryStream(Encoding.UTF8.GetBytes(input)), isPerson, stop: stop);

    /// <summary>Runs a command with an input that is not UTF-8 text.</summary>
    internal async Task<Answer> RunAsync(
        string command, Stream input, bool isPerson = false, SharedText? said = null, CancellationToken stop = default)
    {
        MemoryStream output = new();
        (int code, string errors) = await RunToAsync(command, output, input, isPerson, said, stop);
        return new Answer(code, Encoding.UTF8.GetString(output.ToArray()), errors);
    }

    /// <summary>Runs a command that writes to a stream; returns its exit code and errors.</summary>
    internal async Task<(int Code, string Errors)> RunToAsync(
        string command, Stream output, Stream? input = null, bool isPerson = false, SharedText? said = null,
        CancellationToken stop = default)
    {
        SharedText errors = said ?? new();
        int code;
        using (Terminal terminal = new(input ?? Stream.Null, output, errors.Writer) { IsOutputRead = isPerson, IsInputTyped = isPerson })
        {
            string[] args = command.Split(' ');
            if (!args.Contains("-b")) args = [.. args, "-b", _broker!.BootstrapServers];
            code = await CommandTree.RunAsync(args, terminal, stop);
        }

        return (code, errors.ToString());
    }

    /// <summary>Runs a command that must fail with a cause that matches a pattern.</summary>
    internal async Task RefusedAsync(string command, string cause, string input = "value")
    {
        Answer answer = await RunAsync(command, input);
        Assert.True(answer.Code == 1 && Regex.IsMatch(answer.Errors, cause), $"{command}: {answer}");
    }

    /// <summary>Runs a command that must succeed; returns its output.</summary>
    internal async Task<string> OutputAsync(string command, string input = "", bool isPerson = false)
    {
        Answer answer = await RunAsync(command, input, isPerson);
        Assert.True(answer.Code == 0, $"{command}: {answer}");
        return answer.Output;
    }
}

internal sealed record Answer(int Code, string Output, string Errors);

/// <summary>A command's errors, which a test may read while the command runs.</summary>
internal sealed class SharedText
{
    private readonly StringBuilder _text = new();

    public SharedText() => Writer = TextWriter.Synchronized(new StringWriter(_text));

    public TextWriter Writer { get; }

    public override string ToString()
    {
        lock (Writer) return _text.ToString();
    }
}
