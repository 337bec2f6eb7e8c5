using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Event;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Server.Configuration;
using Chronik.Server.Logging;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Chronik.Server.Tests;

/// <summary>The log that operators read on stderr.</summary>
public sealed class LoggingTests
{
    private readonly StringWriter _text = new() { NewLine = "\n" };
    private readonly TextWriter _written; // The same writer, safe for any thread.

    public LoggingTests() => _written = TextWriter.Synchronized(_text);

    private string[] Lines
    {
        get
        {
            lock (_written) return _text.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        }
    }

    [Fact]
    public void A_name_in_the_log_stays_text()
    {
        using LineLoggerProvider logs = new(_written, ChronikOptions.Load());
        logs.CreateLogger("chronik").LogLine(LogLevel.Warning, "group a\e[2J\nb");
        Assert.Contains(@"group a\x1b[2J b", Assert.Single(Lines));
    }

    [Fact]
    public void An_event_is_one_line_with_time_level_and_category()
    {
        using LineLoggerProvider logs = new(_written, ChronikOptions.Load());
        logs.CreateLogger("Chronik.Gateway").LogError(new InvalidOperationException("why"), "first\nsecond");
        string line = Assert.Single(Lines);
        Assert.Matches(@"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{7}Z Error Chronik\.Gateway: first second System\.\w+: why", line);
    }

    [Fact]
    public void The_log_is_JSON_on_request()
    {
        using LineLoggerProvider logs = new(_written, ChronikOptions.Load(("chronik.log.format", "json")));
        logs.CreateLogger("chronik").LogLine(LogLevel.Warning, "first\nsecond");
        JsonElement said = JsonDocument.Parse(Assert.Single(Lines)).RootElement;
        Assert.Equal(
            ("Warning", "chronik", "first\nsecond"),
            (said.GetProperty("LogLevel").GetString(), said.GetProperty("Category").GetString(), said.GetProperty("Message").GetString()));
        DateTimeOffset at = DateTimeOffset.Parse(said.GetProperty("Timestamp").GetString()!, CultureInfo.InvariantCulture);
        Assert.InRange(at, DateTimeOffset.UtcNow.AddMinutes(-1), DateTimeOffset.UtcNow);
    }

    [Theory]
    [InlineData("error", LogLevel.Error, LogLevel.Error)]
    [InlineData("warning", LogLevel.Warning, LogLevel.Warning)]
    [InlineData("info", LogLevel.Information, LogLevel.Warning)]
    [InlineData("debug", LogLevel.Debug, LogLevel.Debug)]
    public void The_level_is_a_key(string level, LogLevel own, LogLevel ofLibraries)
    {
        using LineLoggerProvider logs = new(_written, ChronikOptions.Load(("chronik.log.level", level)));
        foreach ((string? category, LogLevel least) in new[] { ("Chronik.Broker", own), ("Microsoft.AspNetCore", ofLibraries) })
        {
            ILogger log = logs.CreateLogger(category);
            Assert.True(log.IsEnabled(least));
            Assert.False(log.IsEnabled(least - 1));
        }
    }

    [Theory]
    [InlineData("info", 1)]
    [InlineData("debug", 1_000)]
    public async Task Events_of_a_thousand_partitions_are_logged_in_one_line(string level, int expected)
    {
        await LogAsync(level, system =>
        {
            for (int i = 0; i < 1_000; i++) system.Log.Warning("{0} is lost", new TopicPartition("t", i));
            for (int i = 0; i < 2; i++) system.Log.Warning("{0} is found", new TopicPartition("t", i));
        });
        List<string> lost = Lines.Where(line => line.Contains("is lost", StringComparison.Ordinal)).ToList();
        Assert.Equal(expected, lost.Count);
        if (expected == 1) Assert.EndsWith(": t-0 is lost (and 999 more like this: t-1, t-2, t-3, ...)", lost[0], StringComparison.Ordinal);
        Assert.Equal(2, Lines.Count(line => line.Contains("is found", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_lost_node_and_its_return_are_logged()
    {
        await using TestCluster cluster = new();
        ChronikHost first = await cluster.BeginAsync(1, 2, _written);
        await cluster.BeginAsync(2, 2);
        await first.Ready.WaitAsync(Eventually.Timeout);
        await cluster.StopAsync(2);
        await UntilSaidAsync("node 2 is out of reach");
        await cluster.BeginAsync(2, 2);
        await UntilSaidAsync("node 2 is back");
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Retention_logs_one_line_for_each_topic()
    {
        await using TestCluster cluster = new();
        ChronikHost host = await cluster.BeginAsync(
            1, 1, _written, more: ("chronik.retention-check-interval", "100 ms"));
        await host.Ready.WaitAsync(Eventually.Timeout);
        await TestCluster.CreateTopicAsync(host.Node!, "t", 1, 1, new KeyValuePair<string, string?>(TopicConfigs.RetentionMs, "1"));
        using KafkaClient client = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]);
        await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch("a", "b")), 9);
        await UntilSaidAsync("retention deleted 2 records (");
        Assert.Contains(Lines, line => line.EndsWith(" bytes) from 1 partitions of t", StringComparison.Ordinal));
    }

    private Task UntilSaidAsync(string what) =>
        Eventually.TrueAsync(() => Lines.Any(line => line.Contains(what, StringComparison.Ordinal)), $"the log says '{what}'");

    private async Task LogAsync(string level, Action<ActorSystem> act)
    {
        await using Microsoft.Extensions.DependencyInjection.ServiceProvider services = new ServiceCollection()
            .AddLogging(logging => logging.SetMinimumLevel(LogLevel.Trace)
                .AddProvider(new LineLoggerProvider(_written, ChronikOptions.Load(("chronik.log.level", level)))))
            .BuildServiceProvider();
        Config config = ConfigurationFactory.ParseString("""
            akka { loggers = ["Chronik.Server.Logging.ActorLogger, chronik"], stdout-loglevel = OFF }
            """);
        ActorSystem system = ActorSystem.Create(
            "log", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), DependencyResolverSetup.Create(services)));
        act(system);
        system.Log.Warning("the end");
        await UntilSaidAsync("the end"); // A terminating actor system does not wait for its logger.
        await system.Terminate();
    }
}
