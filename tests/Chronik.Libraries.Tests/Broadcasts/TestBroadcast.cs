using System.Collections.Concurrent;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client.Tests;

/// <summary>An application with one broadcast, and the jobs that its handler has finished.</summary>
internal sealed class TestBroadcast<T>(string topic) : IJobHandler<T>, IAsyncDisposable
{
    private const string Check = "chronik-broadcasts";

    public WorkerApp App { get; private set; } = null!;

    public Func<Job<T>, Task> Handle { get; init; } = _ => Task.CompletedTask;

    public IRecordSerializer<T>? Serializer { get; init; }

    public ConcurrentQueue<Job<T>> Jobs { get; } = new();

    public string Values => string.Join(' ', Jobs.Select(job => job.HasValue ? $"{job.Value}" : $"-{job.Key}"));

    /// <inheritdoc cref="ClientApp.StartAsync"/>
    public async Task StartAsync(string connection, params string[] settings) => App = await ClientApp.StartAsync(connection, chronik =>
    {
        chronik.AddBroadcast<T, TestBroadcast<T>>(topic).Services.AddSingleton(this);
        if (Serializer is not null) chronik.Services.AddSingleton(Serializer);
    }, settings);

    public async Task HandleAsync(Job<T> job, CancellationToken cancellationToken)
    {
        await Handle(job);
        Jobs.Enqueue(job);
    }

    /// <summary>Returns <see cref="Values"/>.</summary>
    public async Task<string> CatchUpAsync()
    {
        await App.Services.GetRequiredService<IBroadcasts>().CatchUpAsync(topic).WaitAsync(Eventually.Timeout);
        return Values;
    }

    public async Task<HealthStatus> HealthAsync() => (await App.CheckHealthAsync()).Entries[Check].Status;

    public Task AwaitHealthyAsync() => Eventually.GetAsync(HealthAsync, status => status == HealthStatus.Healthy);

    public Task<string> AwaitProblemAsync(HealthStatus status, string text) => TestQueue.AwaitProblemAsync(App, status, text, Check);

    /// <summary>Returns why the broadcast has stopped its host.</summary>
    public Task<string> AwaitFailureAsync() => App.AwaitFailureAsync();

    public ValueTask DisposeAsync() => App?.DisposeAsync() ?? default;
}
