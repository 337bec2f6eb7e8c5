using System.Collections.Concurrent;
using System.Net;
using Akka.Actor;
using Chronik.Gateway.Access;
using Chronik.Gateway.Handlers;
using Chronik.Model;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chronik.Gateway.Tests;

/// <summary>A gateway with a fake node, on a real socket of the loopback interface.</summary>
internal sealed class GatewayHost : IAsyncDisposable
{
    private readonly WebApplication _application;
    private readonly ActorSystem _system;
    private readonly GatewayMetrics _metrics;
    private readonly string? _folder;

    private GatewayHost(
        WebApplication application, ActorSystem system, FakeNode node, GatewayServices services, GatewayMetrics metrics, BufferPool buffers,
        Lines log, IDisk disk, string? folder)
    {
        _application = application;
        _system = system;
        _metrics = metrics;
        _folder = folder;
        Disk = disk;
        Node = node;
        Services = services;
        Buffers = buffers;
        Log = log;
        string address = application.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First();
        Endpoint = new IPEndPoint(IPAddress.Loopback, new Uri(address).Port);
    }

    public FakeNode Node { get; }

    public IDisk Disk { get; }

    public GatewayServices Services { get; }

    public ApiTable Apis => _application.Services.GetRequiredService<KafkaConnectionHandler>().Apis;

    public BufferPool Buffers { get; }

    public Lines Log { get; }

    public IPEndPoint Endpoint { get; }

    public static async Task<GatewayHost> StartAsync(
        GatewayLimits? limits = null, bool onDisk = false, Action<IServiceCollection>? configure = null,
        Action<ConnectionContext>? connected = null, GatewaySettings? settings = null, SlowActors? slowly = null,
        Func<FakeNode, AccessControl>? access = null, TimeProvider? time = null, Func<AnsweredRequest, bool>? answered = null)
    {
        string? folder = onDisk ? Directory.CreateTempSubdirectory("chronik-gateway-").FullName : null;
        IDisk disk = onDisk ? new FileDisk() : new MemoryDisk();
        BufferPool buffers = new();
        Lines log = new();
        GatewayMetrics metrics = new(new NodeMeters());
        ActorSystem system = ActorSystem.Create("gateway-test");
        FakeNode node = new(system, buffers, disk, folder ?? "/data");
        settings ??= new GatewaySettings { Limits = limits ?? new GatewayLimits() };
        time ??= TimeProvider.System;
        GatewayServices services = new(node, settings, buffers, system.Scheduler, metrics, log, time) { Answered = answered };
        if (access is not null)
        {
            services = new GatewayServices(node, settings, buffers, system.Scheduler, metrics, log, time)
            {
                Access = access(node),
            };
        }

        IActorRef connections = system.ActorOf(ConnectionsActor.Props(services), "connections");

        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseChronikKafkaTransport();
        configure?.Invoke(builder.Services);
        if (slowly is not null) connections = system.ActorOf(Props.Create(() => new SlowActors.Relay(slowly, connections)));
        builder.Services.AddSingleton(new KafkaConnectionHandler(services, connections));
        builder.WebHost.ConfigureKestrel(options =>
        {
            IPEndPoint any = new(IPAddress.Loopback, 0);
            if (slowly is not null) options.Listen(any, listener => slowly.Watch(listener).UseConnectionHandler<KafkaConnectionHandler>());
            else if (connected is null) options.Listen(any, listener => listener.UseConnectionHandler<KafkaConnectionHandler>());
            else options.Listen(any, listener => Prepare(listener, connected).UseConnectionHandler<KafkaConnectionHandler>());
        });
        WebApplication application = builder.Build();
        await application.StartAsync();
        return new GatewayHost(application, system, node, services, metrics, buffers, log, disk, folder);
    }

    private static IConnectionBuilder Prepare(IConnectionBuilder listener, Action<ConnectionContext> connected) =>
        listener.Use(next => connection =>
        {
            connected(connection);
            return next(connection);
        });

    public Task<KafkaClient> ConnectAsync() => KafkaClient.ConnectAsync(Endpoint);

    public Task UntilMemoryIsFree() => Eventually.GetAsync(
        () => Task.FromResult((Requests: Services.RequestBytesInUse, Answers: Services.AnswerBytesInUse, Buffers: Buffers.LentBytes)),
        bytes => bytes is { Requests: 0, Answers: 0, Buffers: 0 });

    public async ValueTask DisposeAsync()
    {
        using (CancellationTokenSource timeout = new(Eventually.Timeout))
            await _application.StopAsync(timeout.Token);
        await _application.DisposeAsync();
        await _system.Terminate();
        Node.Dispose();
        _metrics.Dispose();
        if (_folder is not null) Directory.Delete(_folder, recursive: true);
    }
}

/// <summary>Connections whose actors are created when the test allows it.</summary>
internal sealed class SlowActors
{
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _mayGo = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the server has read the end of a client's data.</summary>
    public Task ClientClosed => _closed.Task;

    public void Go() => _mayGo.TrySetResult();

    public IConnectionBuilder Watch(IConnectionBuilder listener) => listener.Use(next => connection =>
    {
        connection.ConnectionClosed.Register(() => _closed.TrySetResult());
        return next(connection);
    });

    internal sealed class Relay : ReceiveActor
    {
        public Relay(SlowActors slowly, IActorRef connections) => ReceiveAnyAsync(async message =>
        {
            await slowly._mayGo.Task;
            connections.Tell(message);
        });
    }
}

internal sealed class Lines : ILogger
{
    public ConcurrentQueue<string> All { get; } = new();

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        All.Enqueue(formatter(state, exception) + (exception is null ? "" : $" {exception}"));

    public bool Has(string part) => All.Any(line => line.Contains(part, StringComparison.Ordinal));
}
