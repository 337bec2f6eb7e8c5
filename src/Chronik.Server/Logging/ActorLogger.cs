using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Dispatch;
using Akka.Event;
using Chronik.Model;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Chronik.Server.Logging;

/// <summary>Writes the log events of actors to the node's log.</summary>
/// <remarks>
/// An event that affects a node often affects thousands of its partitions. So events whose text begins with a partition's name wait for
/// 1 s. Up to 5 of a kind are then written one by one; more become a single line with their number. With the level debug, all are written.
/// </remarks>
internal sealed class ActorLogger : ActorBase, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    private const int MaxSingleLines = 5;
    private const int MaxNamedPartitions = 3;
    private static readonly TimeSpan GatherTime = TimeSpan.FromSeconds(1);

    private readonly ILoggerFactory _factory = DependencyResolver.For(Context.System).Resolver.GetService<ILoggerFactory>();
    private readonly LogFilterEvaluator _filter = Context.System.Settings.LogFilter;
    private readonly Dictionary<string, List<LogEvent>> _waiting = []; // By template.

    protected override bool Receive(object message)
    {
        switch (message)
        {
            case InitializeLogger:
                Sender.Tell(new LoggerInitialized());
                return true;
            case LogEvent logged when IsAboutLostConnection(logged) || !_filter.ShouldTryKeepMessage(logged, out _):
                return true;
            case LogEvent { Message: LogMessage template } logged
                when PartitionOf(logged) is not null && !LogOf(logged).IsEnabled(LogLevel.Debug):
                Gather(template.Format, logged);
                return true;
            case LogEvent logged:
                Write(logged);
                return true;

            // Gather sends the template to this actor when the time for gathering its events is over.
            case string template when _waiting.Remove(template, out List<LogEvent>? events):
                Write(events);
                return true;
            default:
                return false;
        }
    }

    protected override void PostStop()
    {
        foreach (List<LogEvent> events in _waiting.Values) Write(events);
    }

    /// <summary>The filter drops these events, too. But it formats their stack traces first, which delays elections by 40 ms.</summary>
    private static bool IsAboutLostConnection(LogEvent logged) =>
        logged.Cause?.Message.Contains("Disassociated", StringComparison.Ordinal) == true
        || (logged.Message is LogMessage template && template.Format.Contains("gated for", StringComparison.Ordinal));

    /// <summary>The partition that the text of an event begins with; null if there is none.</summary>
    private static string? PartitionOf(LogEvent logged)
    {
        if (logged.Message is not LogMessage template || !template.Format.StartsWith("{0}", StringComparison.Ordinal)) return null;
        object? first = template.Parameters().FirstOrDefault();
        return first is TopicPartition or PartitionId ? first.ToString() : null;
    }

    private void Gather(string template, LogEvent logged)
    {
        if (_waiting.TryGetValue(template, out List<LogEvent>? events))
        {
            events.Add(logged);
            return;
        }

        _waiting.Add(template, [logged]);
        IActorRef self = Self;
        _ = Task.Delay(GatherTime).ContinueWith(_ => self.Tell(template, ActorRefs.NoSender), TaskScheduler.Default);
    }

    private void Write(List<LogEvent> events)
    {
        if (events.Count <= MaxSingleLines)
        {
            foreach (LogEvent logged in events) Write(logged);
            return;
        }

        // Skips the first partition, because the event that is written names it.
        string names = string.Join(", ", events.Select(PartitionOf).Distinct().Skip(1).Take(MaxNamedPartitions));
        Write(events[0], $" (and {events.Count - 1} more like this: {names}, ...)");
    }

    private void Write(LogEvent logged, string more = "") => LogOf(logged).LogLine(
        logged.LogLevel() switch
        {
            Akka.Event.LogLevel.DebugLevel => LogLevel.Debug,
            Akka.Event.LogLevel.InfoLevel => LogLevel.Information,
            Akka.Event.LogLevel.WarningLevel => LogLevel.Warning,
            _ => LogLevel.Error,
        },
        $"{logged.Message}{more}",
        logged.Cause);

    private ILogger LogOf(LogEvent logged) => _factory.CreateLogger(logged.LogClass);
}

/// <summary>
/// Akka.NET writes to stdout before <see cref="ActorLogger"/> starts and after it stops. Scripts read stdout, so this logger drops those
/// messages.
/// </summary>
internal sealed class NoLogger : MinimalLogger
{
    protected override void Log(object message)
    {
    }
}
