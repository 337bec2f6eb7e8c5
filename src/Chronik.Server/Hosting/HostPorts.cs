using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using Akka.Hosting;
using Chronik.Broker;
using Chronik.Broker.Transport;
using Chronik.Gateway;
using Chronik.Gateway.Tls;
using Chronik.Http;
using Chronik.Server.Configuration;
using Chronik.Server.Logging;
using Chronik.Server.Resources;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Chronik.Server.Hosting;

/// <summary>The ports of a node, with the web application and the actor system that serve them.</summary>
internal sealed class HostPorts
{
    private readonly List<ListenOptions> _kafka = [];
    private readonly Dictionary<string, ListenOptions> _http = []; // By the key of the port.

    /// <summary>Checks that the addresses are free, and builds the application. Does not listen yet.</summary>
    /// <param name="maxFrameBytes">
    /// The largest message between nodes. Does not depend on this node's memory: nodes with more memory may send larger messages.
    /// </param>
    /// <exception cref="ChronikStartException">An address is not available.</exception>
    public HostPorts(ChronikOptions options, int maxFrameBytes, LineLoggerProvider logs, OpenFiles files, WaitingClients clients)
    {
        foreach (Listener listener in options.Kafka.Concat(options.HttpPorts)) RequireFree(listener);
        ILogger log = logs.CreateLogger("chronik");
        Certificates = new NodeCertificates(options, log);
        if (options.Cluster is { } cluster) RequireFree(cluster.Listener);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Logging.SetMinimumLevel(options.LogLevel).AddProvider(logs);
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.AddRoutingCore();
        builder.Services.AddAkka("chronik", akka => WithTls(akka, options.Cluster)
            .AddHocon(options.Akka, HoconAddMode.Prepend)
            .AddHocon(options.Cluster?.ToHocon(maxFrameBytes) ?? Config.Empty, HoconAddMode.Append)
            .AddHocon(ConfigurationFactory.ParseString($"akka.loglevel = {AkkaLevel(options.LogLevel)}"), HoconAddMode.Append)
            .AddHocon(ConfigurationFactory.FromResource("akka.conf", typeof(ChronikHost).Assembly), HoconAddMode.Append)
            .AddHocon(ChronikNode.DefaultConfig(), HoconAddMode.Append)
            .AddSetup(ChronikNode.LogFilter()));
        builder.WebHost.UseChronikKafkaTransport().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            foreach (Listener port in options.HttpPorts)
            {
                // Each port has a share of its own, so that clients of the registry cannot lock health checks out.
                int share = files.HttpConnections / options.HttpPorts.Count();
                HttpConnectionLimit limit =
                    new(share, $"{port.Key} = {port.Text}", files.Limit, line => log.LogLine(LogLevel.Warning, line));
                kestrel.Listen(port.Endpoint, listener => ServeHttp(port, listener, limit, log));
            }

            foreach (Listener address in options.Kafka)
            {
                kestrel.Listen(address.Endpoint, listener =>
                {
                    _kafka.Add(listener);
                    string protocol = address.Info.HasLogin ? "SASL_SSL" : "SSL";
                    if (Certificates.Of(address) is { } own) listener.Use(new TlsPort(own, address.Tls!, protocol, log).Secure);
                    listener.Run(connection =>
                    {
                        string? registry = options.Registry is { } port ? UrlOf(port) : null;
                        connection.Features.Set(address.Info with { HttpAddress = UrlOf(options.Http), RegistryAddress = registry });
                        return clients.ServeAsync(connection);
                    });
                });
            }
        });
        // Kestrel registers sockets, and on Windows also named pipes. The node needs only sockets, with a limit of connections.
        builder.Services.RemoveAll<IConnectionListenerFactory>();
        builder.Services.AddSingleton<IConnectionListenerFactory>(services =>
        {
            IPEndPoint[] all = [.. options.Kafka.Concat(options.HttpPorts).Select(listener => listener.Endpoint)];
            SocketTransportFactory sockets = ActivatorUtilities.CreateInstance<SocketTransportFactory>(services);
            LocalhostListenerFactory both = new(sockets, all, line => log.LogLine(LogLevel.Warning, line));
            return new BoundedListenerFactory(both, () => files.ForPorts);
        });
        App = builder.Build();
    }

    public WebApplication App { get; }

    /// <summary>Where Kafka clients connect. Port 0 in the options is replaced by the port that was chosen.</summary>
    public IReadOnlyList<IPEndPoint> Kafka => [.. _kafka.Select(listener => listener.IPEndPoint!)];

    /// <summary>The certificates of all ports.</summary>
    public NodeCertificates Certificates { get; }

    /// <summary>The port at which a request has arrived.</summary>
    public static Listener? PortOf(HttpContext request) => request.Features.Get<Listener>();

    /// <summary>The address of an HTTP port, with port 0 replaced by the port that was chosen.</summary>
    public string UrlOf(Listener port) => $"{(port.Tls is null ? "http" : "https")}://{_http[port.Key].IPEndPoint}";

    /// <exception cref="ChronikStartException">A port is not available.</exception>
    public async Task BindAsync()
    {
        try
        {
            await App.StartAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new ChronikStartException(e.Message.ReplaceLineEndings(" "), e);
        }
    }

    /// <summary>Binds without listening: a script that waits for the port would take an accepted connection for the start.</summary>
    internal static Socket Probe(IPEndPoint endpoint)
    {
        Socket socket = new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(endpoint);
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }

    private void ServeHttp(Listener port, ListenOptions listener, HttpConnectionLimit limit, ILogger log)
    {
        _http[port.Key] = listener;
        listener.Use(limit.Limit);
        if (Certificates.Of(port) is { } own) listener.Use(new TlsPort(own, port.Tls!, null, log).Secure);
        listener.Use(next => connection =>
        {
            connection.Features.Set(port);
            return next(connection);
        });
    }

    /// <summary>Binds an address for a moment. Kestrel would not say which of several addresses failed.</summary>
    private static void RequireFree(Listener listener)
    {
        try
        {
            Probe(listener.Endpoint).Dispose();
        }
        catch (SocketException e)
        {
            throw new ChronikStartException($"{listener.Key} = {listener.Text}: {e.Message}", e);
        }
    }

    private AkkaConfigurationBuilder WithTls(AkkaConfigurationBuilder akka, ClusterSettings? cluster)
    {
        if (cluster is null || cluster.TlsMode == PeerTlsMode.Off) return akka;
        return akka.AddSetup(Certificates.Secret is { } secret
            ? new PeerTls(cluster.TlsMode, secret)
            : new PeerTls(cluster.TlsMode, Certificates.Of(cluster.Listener)!, cluster.Listener.Tls!));
    }

    private static string AkkaLevel(LogLevel level) => level switch
    {
        LogLevel.Debug => "DEBUG",
        LogLevel.Information => "INFO",
        LogLevel.Warning => "WARNING",
        _ => "ERROR",
    };

    /// <summary>Leaves signals to the program that hosts the node.</summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
