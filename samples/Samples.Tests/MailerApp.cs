using System.Threading.Channels;
using Mailer;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Samples.Tests;

/// <summary>The Mailer sample with its worker, in the test's process.</summary>
internal sealed class MailerApp(string connectionString) : WebApplicationFactory<MailSender>
{
    private readonly Channel<string> _sent = Channel.CreateUnbounded<string>();

    /// <summary>Waits for the worker's next line, such as "Sent Welcome to team@example.com".</summary>
    public Task<string> NextSentAsync() => _sent.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(90));

    protected override void ConfigureWebHost(IWebHostBuilder builder) => builder
        .ConfigureAppConfiguration(settings => settings.AddInMemoryCollection([new("ConnectionStrings:chronik", connectionString)]))
        .ConfigureLogging(logging => logging.SetMinimumLevel(LogLevel.Warning))
        .ConfigureServices(services => services.AddSingleton<ILogger<MailSender>>(new SentLog(_sent)));

    // The sample's log stands for a mail service, so the test replaces the log.
    private sealed class SentLog(ChannelWriter<string> lines) : ILogger<MailSender>
    {
        public void Log<TState>(LogLevel level, EventId id, TState state, Exception? error, Func<TState, Exception?, string> format) =>
            lines.TryWrite(format(state, error));

        public bool IsEnabled(LogLevel level) => true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;
    }
}
