using Microsoft.Extensions.Logging;

namespace Chronik.Client;

/// <summary>
/// Escapes control characters on their way into the application's log. A sender chooses the texts in a record, and could otherwise forge
/// lines, or command the terminal. An event without such characters reaches the log unchanged.
/// </summary>
internal static class LogEscaping
{
    public static ILogger Escaping(this ILogger log) => new Logger(log);

    /// <summary>A field of a structured event. It keeps its type, unless its text needs escapes.</summary>
    public static object? EscapeField(object? value) =>
        value?.ToString() is { } text && TerminalText.Escape(text) != text ? TerminalText.Escape(text) : value;

    /// <summary>The same exception, or a substitute if its text needs escapes. The lines of its stack trace stay.</summary>
    public static Exception? EscapeFailure(Exception? failure)
    {
        if (failure is null) return null;
        string original = failure.ToString();
        string escaped = TerminalText.EscapeKeepingLines(EscapeMessages(original, failure));
        return escaped == original ? failure : new EscapedException(failure, escaped);
    }

    private static string EscapeMessages(string text, Exception failure)
    {
        if (failure.Message is { Length: > 0 } message)
            text = text.Replace(message, TerminalText.Escape(message), StringComparison.Ordinal);
        if (failure is AggregateException several) return several.InnerExceptions.Aggregate(text, EscapeMessages);
        return failure.InnerException is { } cause ? EscapeMessages(text, cause) : text;
    }

    /// <summary>It has no inner exception, because a log would print that one's message as it is.</summary>
    private sealed class EscapedException(Exception failure, string text)
        : Exception(TerminalText.Escape($"{failure.GetType()}: {failure.Message}"))
    {
        public override string? StackTrace { get; } = failure.StackTrace;

        public override string ToString() => text;
    }

    private sealed class Logger(ILogger target) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => target.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => target.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!target.IsEnabled(logLevel)) return;
            string message = formatter(state, exception);
            string escaped = TerminalText.Escape(message);
            if (escaped == message)
            {
                target.Log(logLevel, eventId, state, EscapeFailure(exception), formatter);
                return;
            }

            IEnumerable<KeyValuePair<string, object?>> raw = state as IEnumerable<KeyValuePair<string, object?>> ?? [];
            List<KeyValuePair<string, object?>> fields = [.. raw.Select(one => KeyValuePair.Create(one.Key, EscapeField(one.Value)))];
            target.Log(logLevel, eventId, fields, EscapeFailure(exception), (_, _) => escaped);
        }
    }
}
