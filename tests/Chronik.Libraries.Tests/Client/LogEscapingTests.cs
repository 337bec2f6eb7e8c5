using Akka.Event;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.Logging;

namespace Chronik.Client.Tests;

/// <summary>The text of a record can neither forge a line of the application's log, nor command its terminal.</summary>
[Collection(ClientBroker.Name)]
public sealed class LogEscapingTests(BrokerFixture broker)
{
    private const string Raw = "a\u001b[2J\nb";
    private const string Escaped = @"a\x1b[2J\x0ab";

    [Fact]
    public async Task A_handler_gets_the_raw_text_and_its_failure_is_logged_with_escapes()
    {
        await broker.OutputAsync("produce forged", """{"text":"a\u001b[2J\nb"}""");
        await using WorkerApp app = await ClientApp.StartAsync(
            broker.Broker.BootstrapServers, chronik => chronik.AddQueue<Mail, QuotingHandler>("forged", "forged"));
        await app.Log.WaitForAsync($"FormatException: {Escaped}");
        Assert.DoesNotContain(app.Log.Lines, line => line.Contains('\u001b', StringComparison.Ordinal));
    }

    [Fact]
    public void An_event_keeps_its_fields_and_a_harmless_exception()
    {
        FieldLog log = new();
        IOException harmless = new("the disk is full");
        log.Escaping().LogWarning(harmless, "{Key} at {Offset}", Raw, 7);
        Assert.Equal($"{Escaped} at 7", log.Message);
        Assert.Equal(Escaped, Assert.IsType<string>(log.Fields["Key"]));
        Assert.Equal(7, Assert.IsType<int>(log.Fields["Offset"]));
        Assert.Same(harmless, log.Failure);
    }

    [Fact]
    public void A_log_of_actors_gets_escapes_too()
    {
        ActorLog log = new();
        log.Escaping().Warning(new IOException("outer", new FormatException(Raw)), "{0} at {1}", Raw, 7);
        Assert.StartsWith($"{Escaped} at 7 System.IO.IOException: outer", log.Line, StringComparison.Ordinal);
        Assert.Contains($"FormatException: {Escaped}", log.Line, StringComparison.Ordinal);
    }

    internal sealed class QuotingHandler : IJobHandler<Mail>
    {
        public Task HandleAsync(Job<Mail> job, CancellationToken cancellationToken) =>
            throw new FormatException(job.Value.Text == Raw ? Raw : "the text was changed");
    }

    private sealed class FieldLog : ILogger
    {
        public string? Message { get; private set; }

        public Dictionary<string, object?> Fields { get; private set; } = [];

        public Exception? Failure { get; private set; }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(Microsoft.Extensions.Logging.LogLevel logLevel) => true;

        public void Log<TState>(
            Microsoft.Extensions.Logging.LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            Message = formatter(state, exception);
            Fields = new(state as IEnumerable<KeyValuePair<string, object?>> ?? []);
            Failure = exception;
        }
    }

    private sealed class ActorLog() : LoggingAdapterBase(DefaultLogMessageFormatter.Instance)
    {
        public string Line { get; private set; } = "";

        public override bool IsDebugEnabled => true;

        public override bool IsInfoEnabled => true;

        public override bool IsWarningEnabled => true;

        public override bool IsErrorEnabled => true;

        protected override void NotifyLog(Akka.Event.LogLevel logLevel, object message, Exception? cause = null) =>
            Line = $"{message} {cause}";
    }
}
