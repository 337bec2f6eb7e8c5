using System.Diagnostics;

namespace Chronik.Cli;

/// <summary>Shows the number of records while a command runs for longer than 1 s.</summary>
internal sealed class Progress(Terminal terminal, bool isWanted) : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly bool _isShown = isWanted && terminal.AreErrorsSeen;
    private long _lastShownAt = Stopwatch.GetTimestamp();
    private string _shown = "";

    public long Records { get; private set; }

    public void Add(long records)
    {
        Records += records;
        if (!_isShown || Stopwatch.GetElapsedTime(_lastShownAt) < Interval) return;
        _shown = Words.Count(Records, "record");
        terminal.Overwrite(_shown);
        _lastShownAt = Stopwatch.GetTimestamp();
    }

    public void Dispose()
    {
        // Erases with spaces, because a Windows console may print escape sequences as text.
        if (_shown.Length > 0) terminal.Overwrite($"{new string(' ', _shown.Length)}\r");
    }
}
