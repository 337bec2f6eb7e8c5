using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chronik.Hosting.Tests;

public sealed record Order(string Goods, int Count);

/// <summary>An application with a broker beside its actors. One actor passes on the records that it gets.</summary>
internal sealed class Shop : IAsyncDisposable
{
    private readonly IHost _host;
    private readonly Orders _orders = new();

    private Shop(string data, Action<ChronikHostingOptions>? configure, Action<AkkaConfigurationBuilder>? extend)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.AddProvider(Log);
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("shop", akka =>
        {
            akka.WithChronik(o =>
                {
                    o.Port = 0;
                    o.Data = data;
                    o.Topics["orders"] = 3;
                    o.Settings["chronik.broker.offsets.topic.num.partitions"] = "1";
                    o.Settings["chronik.broker.message.max.bytes"] = "1000"; // Some orders need several batches.
                    configure?.Invoke(o);
                })
                .WithChronikProducer<Order>("orders")
                .WithActors((_, _) => Subscribe("billing"));
            extend?.Invoke(akka);
        });
        _host = builder.Build();
    }

    public KeptLog Log { get; } = new();

    public IServiceProvider Services => _host.Services;

    public string Servers => Services.GetRequiredService<ActorSystem>().ChronikBootstrapServers();

    public static async Task<Shop> OpenAsync(
        string data, Action<ChronikHostingOptions>? configure = null, Action<AkkaConfigurationBuilder>? extend = null)
    {
        Shop shop = new(data, configure, extend);
        try
        {
            await shop._host.StartAsync();
            return shop;
        }
        catch
        {
            shop._host.Dispose();
            throw;
        }
    }

    public Task<Produced> OrderAsync(string? customer, Order? order) =>
        Services.GetRequiredService<IRequiredActor<ChronikProducer<Order>>>().ActorRef
            .Ask<Produced>(new Produce<Order>(customer, order), Eventually.Timeout);

    public void Subscribe(string group) =>
        Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create(() => new Taker(_orders, group)), group);

    /// <summary>The next record of the application's actor.</summary>
    public async Task<object> NextAsync()
    {
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        return await _orders.Reader.ReadAsync(timeout.Token);
    }

    /// <summary>Waits for the next record without taking it.</summary>
    public async Task<Shop> PeekAsync()
    {
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        await _orders.Reader.WaitToReadAsync(timeout.Token);
        return this;
    }

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
    }

    internal sealed class Orders
    {
        private readonly System.Threading.Channels.Channel<object> _channel = System.Threading.Channels.Channel.CreateUnbounded<object>();

        public System.Threading.Channels.ChannelReader<object> Reader => _channel.Reader;

        public void Add(object order) => _channel.Writer.TryWrite(order);
    }

    private sealed class Taker : ReceiveActor
    {
        public Taker(Orders orders, string group)
        {
            Context.ActorOf(ChronikSubscription.Props<Order>("orders", group));
            Receive<Received<Order>>(order =>
            {
                orders.Add(order);
                Sender.Tell(order.Ack);
            });
            Receive<Unreadable>(order =>
            {
                orders.Add(order);
                Sender.Tell(order.Ack);
            });
        }
    }
}

internal sealed class KeptLog : ILoggerProvider, ILogger
{
    private readonly System.Collections.Concurrent.ConcurrentQueue<string> _lines = new();
    private readonly System.Threading.Channels.Channel<string> _new = System.Threading.Channels.Channel.CreateUnbounded<string>();

    public IReadOnlyCollection<string> Lines => _lines;

    /// <summary>Waits for a log line with this text, after the previous awaited line.</summary>
    public async Task WaitForAsync(string text)
    {
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        while (!(await _new.Reader.ReadAsync(timeout.Token)).Contains(text, StringComparison.Ordinal)) ;
    }

    public ILogger CreateLogger(string categoryName) => this;

    public void Dispose()
    {
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        string line = $"{logLevel}: {formatter(state, exception)} {exception}";
        _lines.Enqueue(line);
        _new.Writer.TryWrite(line);
    }
}
