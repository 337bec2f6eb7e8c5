using System.Threading.Channels;
using Chronik.Cli.Tests;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Chronik.Client.Tests;

/// <summary>One broker for the tests of the public client. They run in turn, so a test may drop the broker's next answer.</summary>
[CollectionDefinition(Name)]
public sealed class ClientBroker : ICollectionFixture<BrokerFixture>
{
    public const string Name = "client's broker";
}

internal sealed record Mail(string Text);

/// <summary>Passes each job on to the test, and fails it if its text says so.</summary>
internal sealed class MailHandler(Channel<Job<Mail>> jobs) : IJobHandler<Mail>
{
    public Task HandleAsync(Job<Mail> job, CancellationToken cancellationToken)
    {
        jobs.Writer.TryWrite(job);
        return job.Value.Text == "fail" ? throw new IOException("the mail server is full") : Task.CompletedTask;
    }
}

internal static class ClientApp
{
    /// <param name="settings">KEY=VALUE. They are added after the registration, as WebApplicationFactory adds them.</param>
    public static Task<WorkerApp> StartAsync(string connection, Action<ChronikClientBuilder> extend, params string[] settings) =>
        WorkerApp.StartAsync(services =>
        {
            extend(services.AddChronikClient("chronik"));
            Dictionary<string, string?> values = settings.Append($"ConnectionStrings:chronik={connection}")
                .Select(setting => setting.Split('=', 2)).ToDictionary(pair => pair[0], string? (pair) => pair[1]);
            services.AddSingleton<IConfiguration>(new ConfigurationBuilder().AddInMemoryCollection(values).Build());
            services.AddSingleton(Channel.CreateUnbounded<Job<Mail>>());
        });

    public static IChronikClient Client(this WorkerApp app) => app.Services.GetRequiredService<IChronikClient>();

    public static Task<Job<Mail>> NextJobAsync(this WorkerApp app) =>
        app.Services.GetRequiredService<Channel<Job<Mail>>>().Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);

    /// <summary>A client that creates one topic, with settings as KEY=VALUE.</summary>
    public static ChronikClient Connect(string servers, string topic, int partitions, params string[] settings) => new(servers, o =>
    {
        o.Timeout = Eventually.Timeout;
        o.Topics[topic] = partitions;
        o.TopicSettings[topic] = settings.Select(setting => setting.Split('=')).ToDictionary(pair => pair[0], pair => pair[1]);
    });
}
