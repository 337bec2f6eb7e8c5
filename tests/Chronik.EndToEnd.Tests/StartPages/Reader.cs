using System.Diagnostics;
using System.Text.RegularExpressions;
using Chronik.EndToEnd.Tests.Import;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.StartPages;

/// <summary>Takes the steps of one page in one folder. Disposing of it stops the commands that it has left running.</summary>
internal sealed class Reader(Workstation machine, string folder, ITestOutputHelper log) : IDisposable
{
    // One command compiles the whole broker. .ci/run ends a test after 6 minutes, without saying which command hangs.
    private static readonly TimeSpan CommandTimeout = 3 * Eventually.Timeout;

    /// <summary>Each command that keeps running, with the number of lines that it had printed before the last command.</summary>
    private readonly Dictionary<Background, int> _terminals = [];

    private PageStep.Run? _last;
    private string _printed = "";

    public async Task FollowAsync(string page)
    {
        foreach (PageStep step in StartPage.StepsOf(StartPage.Read(page)))
        {
            long started = Stopwatch.GetTimestamp();
            await TakeAsync(step);
            log.WriteLine($"{Stopwatch.GetElapsedTime(started).TotalSeconds,5:F1} s  {step.ToString().Split('\n')[0]}");
            AssertTerminalsRun();
        }
    }

    public void Dispose()
    {
        foreach (Background terminal in _terminals.Keys.Reverse())
        {
            terminal.Dispose();
            log.WriteLine(terminal.Output);
        }
    }

    /// <summary>A line may have other columns around it, but not the rest of a word or a number.</summary>
    private static bool Shows(string screen, string text) => Regex.IsMatch(
        screen, string.Join(".*?", text.Split('\n').Select(line => $@"(?<!\w){Regex.Escape(line)}(?!\w)")), RegexOptions.Singleline);

    private async Task TakeAsync(PageStep step)
    {
        switch (step)
        {
            case PageStep.Run run:
                ClearScreens();
                _last = run;
                await RunAsync(run.Line);
                break;
            case PageStep.Start start:
                ClearScreens();
                string[] command = machine.Command(folder, start.Line);
                _terminals.Add(new Background(command[0], command[1..]), 0);
                break;
            case PageStep.Replace replace:
                string file = Path.Combine(folder, replace.File);
                Assert.True(File.Exists(file), $"There is no {replace.File} to replace.");
                await File.WriteAllTextAsync(file, replace.Code);
                break;
            case PageStep.Expect expect:
                await ExpectAsync(expect.Text);
                break;
            default:
                throw new UnreachableException();
        }
    }

    private async Task RunAsync(string line)
    {
        string[] command = machine.Command(folder, line);
        (int code, string output, string error) = await Shell.ResultOfAsync(command[0], command[1..], input: null, CommandTimeout);
        _printed = output + error;
        Assert.True(code == 0, $"{line}: exit code {code}\n{_printed}");
    }

    private Task<string> ExpectAsync(string text) => Eventually.GetAsync(
        async () =>
        {
            AssertTerminalsRun();
            if (_last is not { IsEarly: true })
                return string.Join("\n\f\n", _terminals.Select(one => string.Join('\n', one.Key.Lines.Skip(one.Value))).Append(_printed));

            // Only this command can end the wait. A worker logs an exception long before the list of dead letters has it.
            await RunAsync(_last.Line);
            return _printed;
        },
        screens => screens.Split('\f').Any(screen => Shows(screen, text)),
        $"a terminal shows:\n{text}");

    private void ClearScreens()
    {
        (_last, _printed) = (null, "");
        foreach (Background terminal in _terminals.Keys.ToArray()) _terminals[terminal] = terminal.Lines.Count();
    }

    private void AssertTerminalsRun()
    {
        if (_terminals.Keys.FirstOrDefault(terminal => terminal.HasExited) is { } ended)
            Assert.Fail($"A command that should keep running has ended:\n{ended.Output}");
    }
}
