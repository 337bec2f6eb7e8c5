using System.Globalization;
using Chronik.Client;
using Chronik.Server.Configuration;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;

namespace Chronik.Server.Logging;

/// <summary>Writes each event of any part of the broker as one line: time, level, category and message, or the same as JSON.</summary>
/// <remarks>
/// .NET's console logger can only write to the console, and creating it delays the start. So only its JSON formatter is used, and only if
/// the user wants JSON.
/// </remarks>
internal sealed class LineLoggerProvider(TextWriter target, ChronikOptions options) : ILoggerProvider
{
    private readonly TextWriter _target = TextWriter.Synchronized(target);
    private readonly ConsoleFormatter? _json = options.LogsJson ? JsonFormatter() : null;

    public ILogger CreateLogger(string categoryName)
    {
        // Information from Akka.NET and ASP.NET is for developers, so the level info shows only their warnings.
        bool isOwn = categoryName.StartsWith("chronik", StringComparison.OrdinalIgnoreCase);
        LogLevel level = isOwn || options.LogLevel != LogLevel.Information ? options.LogLevel : LogLevel.Warning;
        return new Logger(this, categoryName, level);
    }

    public void Dispose() => _target.Flush();

    private static ConsoleFormatter JsonFormatter()
    {
        using ServiceProvider services = new ServiceCollection().AddLogging(logging => logging.AddJsonConsole(json =>
        {
            json.TimestampFormat = "O";
            json.UseUtcTimestamp = true;
        })).BuildServiceProvider();
        return services.GetServices<ConsoleFormatter>().First(formatter => formatter.Name == ConsoleFormatterNames.Json);
    }

    private void Write<TState>(in LogEntry<TState> entry)
    {
        if (_json is not null)
        {
            using StringWriter text = new(CultureInfo.InvariantCulture);
            _json.Write(entry, null, text);
            _target.WriteLine(text.ToString().TrimEnd());
            return;
        }

        string cause = entry.Exception is null ? string.Empty : $" {entry.Exception}";
        string line = string.Create(
            CultureInfo.InvariantCulture,
            $"{DateTime.UtcNow:O} {entry.LogLevel} {entry.Category}: {entry.Formatter(entry.State, entry.Exception)}{cause}");
        _target.WriteLine(TerminalText.Escape(line.ReplaceLineEndings(" ")));
    }

    private sealed class Logger(LineLoggerProvider provider, string category, LogLevel level) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= level && logLevel != LogLevel.None;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel)) provider.Write(new LogEntry<TState>(logLevel, category, eventId, state, exception, formatter));
        }
    }
}
