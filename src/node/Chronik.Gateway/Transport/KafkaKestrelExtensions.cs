using System.Net;
using System.Net.Sockets;
using Chronik.Broker.Transport;
using Chronik.Gateway.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;

namespace Chronik.Gateway;

internal static class KafkaKestrelExtensions
{
    // A pipe stops its writer once so many bytes wait in it. So a connection that waits holds about one block in each direction.
    private const int PipeBytes = 1 << 10;
    private const int Backlog = 4_096;
    private const int UnsentBytes = 64 << 10;

    /// <summary>
    /// Adds Kestrel to the host and configures its transport for Kafka: large blocks, small pipes, no delay. Applies to all listeners of
    /// the host. Also register a <see cref="KafkaConnectionHandler"/> as a singleton.
    /// </summary>
    /// <remarks>Kestrel is added first because it registers its own memory pool, and the last one registered is used.</remarks>
    public static IWebHostBuilder UseChronikKafkaTransport(this IWebHostBuilder builder) =>
        builder.UseKestrelCore().ConfigureServices(services =>
        {
            services.AddSingleton<IMemoryPoolFactory<byte>, KafkaBlockPoolFactory>();
            services.Configure<SocketTransportOptions>(Configure);
        });

    private static void Configure(SocketTransportOptions options)
    {
        options.NoDelay = true;
        options.Backlog = Backlog;
        options.CreateBoundListenSocket = Bind;
        options.MaxReadBufferSize = PipeBytes;
        options.MaxWriteBufferSize = PipeBytes;
        options.WaitForDataBeforeAllocatingBuffer = true;

        // The reader only splits the stream into requests, so it may run on the socket's thread.
        options.UnsafePreferInlineScheduling = true;
    }

    // Linux would take megabytes of answers from each connection, which no account counts. Thousands of readers then use up its memory
    // for TCP, and it drops the packets of all connections.
    private static Socket Bind(EndPoint address)
    {
        Socket listener = SocketTransportOptions.CreateDefaultBoundListenSocket(address);
        if (address is IPEndPoint) listener.LimitUnsent(UnsentBytes);
        return listener;
    }
}
