namespace Chronik.Server.Logging;

/// <summary>Logs a finished text, without a template.</summary>
internal static class LogText
{
    public static void LogLine(this ILogger log, LogLevel level, string text, Exception? cause = null) =>
        log.Log(level, default, text, cause, static (state, _) => state);
}
