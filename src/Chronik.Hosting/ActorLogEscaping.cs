using Akka.Event;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>Does for a log of Akka.NET what <see cref="LogEscaping"/> does for one of .NET.</summary>
internal static class ActorLogEscaping
{
    public static ILoggingAdapter Escaping(this ILoggingAdapter log) => new Adapter(log);

    private sealed class Adapter(ILoggingAdapter target) : LoggingAdapterBase(target.Formatter)
    {
        public override bool IsDebugEnabled => target.IsDebugEnabled;

        public override bool IsInfoEnabled => target.IsInfoEnabled;

        public override bool IsWarningEnabled => target.IsWarningEnabled;

        public override bool IsErrorEnabled => target.IsErrorEnabled;

        protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null)
        {
            Exception? failure = LogEscaping.EscapeFailure(cause);
            if (message is LogMessage template)
            {
                object[] fields = [.. template.Parameters().Select(one => LogEscaping.EscapeField(one)!)];
                target.Log(logLevel, failure!, template.Format, fields);
            }
            else
            {
                target.Log(logLevel, failure!, TerminalText.Escape($"{message}"));
            }
        }
    }
}
