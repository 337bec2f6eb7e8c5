using System.Net.Sockets;
using Chronik.Metadata;
using Chronik.Protocol.Messages;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

public sealed class ConnectionLimitTests
{
    [Fact]
    public async Task An_address_has_a_limit_of_its_own_connections()
    {
        await using GatewayHost host = await StartAsync(new ConnectionSettings { MaxPerAddress = 1 });
        using (KafkaClient first = await host.ConnectAsync())
        {
            await AssertServedAsync(first);
            await AssertRefusedAsync(host);
            await AssertServedAsync(first);
            Assert.True(host.Log.Has("max.connections.per.ip"));
        }

        await Eventually.TrueAsync(() => host.Services.Metrics.Connections == 0, "the first was gone");
        using KafkaClient third = await host.ConnectAsync();
        await AssertServedAsync(third);
    }

    [Fact]
    public async Task A_node_accepts_only_the_connections_that_it_has_memory_for()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { ConnectionMemory = 20_000 });
        using (KafkaClient first = await host.ConnectAsync())
        {
            await AssertServedAsync(first);
            await AssertRefusedAsync(host);
            Assert.True(host.Log.Has("1 connections are open, all that a quarter of the heap = 20000 allows"));
        }

        await Eventually.TrueAsync(() => BadInputTests.ServesAsync(host));
    }

    [Fact]
    public async Task A_node_that_is_full_again_and_again_warns_once()
    {
        await using GatewayHost host = await StartAsync(new ConnectionSettings { Max = 1 });
        for (int turn = 0; turn < 3; turn++)
        {
            await Eventually.TrueAsync(() => host.Services.Metrics.Connections == 0, "the others were gone");
            using KafkaClient only = await host.ConnectAsync();
            await AssertServedAsync(only);
            await AssertRefusedAsync(host);
        }

        Assert.Single(host.Log.All, line => line.Contains("connections are open", StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_address_may_have_another_limit()
    {
        ConnectionSettings settings = new() { MaxPerAddress = 0, Overrides = new Dictionary<string, int> { ["127.0.0.1"] = 2 } };
        await using GatewayHost host = await StartAsync(settings);
        using KafkaClient first = await host.ConnectAsync();
        using KafkaClient second = await host.ConnectAsync();
        await AssertServedAsync(first);
        await AssertServedAsync(second);
        await AssertRefusedAsync(host);
    }

    [Fact]
    public async Task Brokers_connect_to_their_own_listener_without_limits()
    {
        ListenerInfo inside = new("INSIDE", ListenerProtocol.Plaintext);
        int connected = 0;
        ConnectionSettings settings = new() { Max = 1, MaxPerAddress = 1, ExemptListener = "INSIDE" };
        await using GatewayHost host = await GatewayHost.StartAsync(
            settings: new GatewaySettings { Connections = settings },
            connected: connection =>
            {
                if (Interlocked.Increment(ref connected) != 2) connection.Features.Set(inside);
            });
        using KafkaClient first = await host.ConnectAsync();
        await AssertServedAsync(first);
        await AssertRefusedAsync(host);
        Assert.True(host.Log.Has("max.connections = 1"));
        using KafkaClient third = await host.ConnectAsync();
        await AssertServedAsync(third);
    }

    [Fact]
    public async Task An_address_may_open_so_many_connections_a_second()
    {
        WatchedTime time = new();
        await using GatewayHost host = await GatewayHost.StartAsync(time: time);
        host.Node.Apply(new QuotaChanged(new(null, null, QuotaEntity.Default), QuotaKeys.ConnectionCreationRate, 1));
        for (int i = 0; i < 10; i++)
        {
            using KafkaClient client = await host.ConnectAsync();
            await AssertServedAsync(client);
        }

        // The broker closes a refused connection after a delay. If the clock moved before the refusal, the quota would allow it.
        Task refused = AssertRefusedAsync(host);
        await time.HasTimer.WaitAsync(Eventually.Timeout);
        await time.AdvanceUntilAsync(TimeSpan.FromMilliseconds(100), () => refused.IsCompleted);
        await refused;
        host.Node.Apply(new QuotaChanged(new(null, null, "127.0.0.1"), QuotaKeys.ConnectionCreationRate, 1_000));
        using KafkaClient allowed = await host.ConnectAsync();
        await AssertServedAsync(allowed);
    }

    private static Task<GatewayHost> StartAsync(ConnectionSettings settings) =>
        GatewayHost.StartAsync(settings: new GatewaySettings { Connections = settings });

    private static async Task AssertRefusedAsync(GatewayHost host)
    {
        try
        {
            using KafkaClient client = await host.ConnectAsync();
            await client.AssertClosedAsync();
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
            // Closed so soon that even connecting failed.
        }
    }

    private static Task AssertServedAsync(KafkaClient client) => client.CallAsync(new MetadataRequest { Topics = [] }, 9);

    private sealed class WatchedTime : FakeTimeProvider
    {
        private readonly TaskCompletionSource _hasTimer = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Completes when the first timer is created.</summary>
        public Task HasTimer => _hasTimer.Task;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _hasTimer.TrySetResult();
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
