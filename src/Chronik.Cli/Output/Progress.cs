using System.Diagnostics;
using System.Globalization;

namespace Chronik.Cli;

/// <summary>Shows the number of records while a command runs for longer than 1 s.</summary>
internal sealed class Progress(Terminal terminal, bool isWanted) : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly bool _isShown = isWanted && terminal.AreErrorsSeen;
    private long _told = Stopwatch.GetTimestamp();
    private string _shown = "";

    public long Records { get; private set; }

    public void Add(long records)
    {
        Records += records;
        if (!_isShown || Stopwatch.GetElapsedTime(_told) < Interval) return;
        _shown = Records == 1 ? "1 record" : $"{Records.ToString("N0", CultureInfo.InvariantCulture)} records";
        terminal.Errors.Write($"\r{_shown}");
        _told = Stopwatch.GetTimestamp();
    }

    public void Dispose()
    {
        // Erases with spaces, because a Windows console may print escape sequences as text.
        if (_shown.Length > 0) terminal.Errors.Write($"\r{new string(' ', _shown.Length)}\r");
    }
}
