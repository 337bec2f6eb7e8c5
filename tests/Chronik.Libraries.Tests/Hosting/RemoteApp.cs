using System.Threading.Channels;
using Akka.Actor;
using Akka.Hosting;
using Chronik.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Chronik.Hosting.Tests;

/// <summary>A broker that needs TLS and a login.</summary>
public sealed class RemoteFixture : IAsyncLifetime
{
    public ChronikBroker Broker { get; private set; } = null!;

    public async Task InitializeAsync() => Broker = await ChronikBroker.StartAsync(o =>
    {
        o.Users["shop"] = "secret";
        o.Tls = true;
    });

    public Task DisposeAsync() => Broker.DisposeAsync().AsTask();

    internal Task<RemoteApp> StartAsync(
        string topic, Action<AkkaConfigurationBuilder>? extend = null, Action<RemoteChronikOptions>? change = null) =>
        RemoteApp.StartAsync(akka =>
        {
            akka.WithRemoteChronik(Broker.BootstrapServers, o =>
            {
                (o.User, o.Password, o.Tls, o.CaPem) = ("shop", "secret", true, Broker.CaPem);
                o.Topics[topic] = 1;
                change?.Invoke(o);
            });
            akka.WithChronikProducer<Order>(topic);
            extend?.Invoke(akka);
        });
}

/// <summary>An application without a broker of its own.</summary>
internal sealed class RemoteApp(IHost host) : IAsyncDisposable
{
    private readonly Channel<object> _got = Channel.CreateUnbounded<object>();

    public ActorSystem System => host.Services.GetRequiredService<ActorSystem>();

    public static async Task<RemoteApp> StartAsync(Action<AkkaConfigurationBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("shop", configure);
        IHost host = builder.Build();
        try
        {
            await host.StartAsync();
            return new RemoteApp(host);
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    public Task<Produced> WriteAsync(object record) =>
        ActorRegistry.For(System).Get<ChronikProducer<Order>>().Ask<Produced>(record, Eventually.Timeout);

    public Task<HealthReport> CheckHealthAsync() => host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();

    public void Subscribe(Props subscription) => System.ActorOf(Props.Create(() => new Taker(subscription, this)));

    public void Add(object record) => _got.Writer.TryWrite(record);

    public async Task<T> NextAsync<T>() => Assert.IsType<T>(await _got.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout));

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }

    private sealed class Taker : ReceiveActor
    {
        public Taker(Props subscription, RemoteApp app)
        {
            Context.ActorOf(subscription);
            Receive<Received<Order>>(record => Take(record, record.Ack));
            Receive<Received<int, Order>>(record => Take(record, record.Ack));
            Receive<Unreadable>(record => Take(record, record.Ack));

            void Take(object record, Ack ack)
            {
                Sender.Tell(ack);
                app.Add(record);
            }
        }
    }
}
