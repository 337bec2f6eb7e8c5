using System.Diagnostics;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Shows how <c>import run</c> advances: in one line for a person, and in a line every 10 s for a log.</summary>
internal sealed class ImportReport(Session session) : IImportObserver, IDisposable
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(20); // Speed and time left are averages over this time.
    private static readonly TimeSpan ShortProblem = TimeSpan.FromSeconds(3); // A single election is not worth a message.
    private static readonly TimeSpan ProblemInterval = TimeSpan.FromSeconds(30);

    private readonly TimeSpan _interval = TimeSpan.FromSeconds(session.Terminal.AreErrorsSeen ? 1 : 10);
    private readonly Queue<(long At, long Bytes, long Lag)> _samples = new();
    private readonly List<string> _stopped = [];
    private Deadline _showAt;
    private Deadline _problemDueAt;
    private Deadline _problemOverAt;
    private bool _hasCaughtUp;
    private string _shown = "";

    public void Progressed(ImportProgress progress)
    {
        if (progress.Problem is { } problem) NoteIfRepeated(problem);
        string line = $"{Words.Count(progress.Topics, "topic")}, {Words.Size(progress.Bytes)} read{Outlook(progress)}";
        if (_stopped.Count > 0) line += $"; {_stopped.Count} stopped";
        bool isFirstCatchUp = progress.Lag == 0 && !_hasCaughtUp;
        _hasCaughtUp |= isFirstCatchUp;
        if (line == _shown || !(_showAt.HasPassed || isFirstCatchUp)) return;

        // The cursor returns to the line's start, so that a connection's warning replaces the line.
        if (session.Terminal.AreErrorsSeen) session.Terminal.Overwrite($"{line.PadRight(_shown.Length)}\r");
        else session.PrintNote(line);
        _shown = line;
        _showAt = Deadline.In(_interval);
    }

    public void Finished(string topic) => Note($"{topic} is finished");

    public void Stopped(string topic, string reason)
    {
        _stopped.Add(topic);
        Note($"{topic} is stopped: {reason}");
    }

    public void Note(string text)
    {
        EraseLine();
        session.PrintNote(text);
    }

    /// <exception cref="CommandException">A topic has stopped.</exception>
    public void End()
    {
        EraseLine();
        if (_stopped.Count > 0) throw new CommandException($"not imported: {Words.FirstFew(_stopped)}");
        session.PrintSuccess("No topic is left to import.");
    }

    public void Dispose() => EraseLine();

    private void EraseLine()
    {
        if (!session.Terminal.AreErrorsSeen || _shown.Length == 0) return;
        session.Terminal.Overwrite($"{new string(' ', _shown.Length)}\r");
        _shown = "";
    }

    private void NoteIfRepeated(string problem)
    {
        if (_problemOverAt.HasPassed) _problemDueAt = Deadline.In(ShortProblem);
        _problemOverAt = Deadline.In(session.Timeout + ShortProblem); // A silent broker fails only once in each timeout.
        if (!_problemDueAt.HasPassed) return;
        Note($"trying again: {problem}");
        _problemDueAt = Deadline.In(ProblemInterval);
    }

    /// <summary>Producers with transactions nearly always have an open one, so only a long one is named.</summary>
    private static string OutlookWithoutLag(ImportProgress progress)
    {
        if (progress.HeldOffsets == 0) return "; caught up";
        string held = Words.Count(progress.HeldOffsets, "offset");
        return progress.Held is { } partition
            ? $"; {held} behind, because {partition} has an open transaction at the source"
            : $"; caught up, but for {held} behind open transactions";
    }

    /// <summary>The time left follows from how fast the lag shrinks, so it allows for the source's new records.</summary>
    private string Outlook(ImportProgress progress)
    {
        if (progress.Lag is not { } lag) return progress.IsGrowthRefused ? "; new partitions are refused" : "; waiting for leaders";
        _samples.Enqueue((Stopwatch.GetTimestamp(), progress.Bytes, lag));
        while (_samples.Count > 1 && Stopwatch.GetElapsedTime(_samples.Peek().At) > Window) _samples.Dequeue();
        if (lag == 0) return OutlookWithoutLag(progress);
        (long at, long bytesBefore, long lagBefore) = _samples.Peek();
        string behind = $"; {Words.Count(lag, "offset")} behind";
        if (progress.Bytes == bytesBefore) return behind;
        double seconds = Stopwatch.GetElapsedTime(at).TotalSeconds;
        string speed = $", {Words.Size((progress.Bytes - bytesBefore) / seconds)}/s";
        if (lag >= lagBefore) return speed + behind;
        return $"{speed}{behind}, {Words.Duration(TimeSpan.FromSeconds(Math.Min(seconds * lag / (lagBefore - lag), int.MaxValue)))} left";
    }
}
