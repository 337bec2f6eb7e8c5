using System.Buffers;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Chronik.Gateway.Network;
using Chronik.Protocol.Messages;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Chronik.Gateway.Tests;

public sealed partial class TransportTests
{
    [Fact]
    public async Task Kestrel_takes_its_memory_from_the_large_blocks()
    {
        CountingFactory counting = new();
        await using GatewayHost host = await GatewayHost.StartAsync(
            configure: services => services.AddSingleton<IMemoryPoolFactory<byte>>(counting));
        await BadInputTests.AssertServesAsync(host);
        Assert.True(counting.Rented > 0);
    }

    [Fact]
    public void The_transport_is_set_up_for_many_connections()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseChronikKafkaTransport();
        using WebApplication application = builder.Build();
        Assert.IsType<KafkaBlockPoolFactory>(application.Services.GetRequiredService<IMemoryPoolFactory<byte>>());
        SocketTransportOptions options = application.Services.GetRequiredService<IOptions<SocketTransportOptions>>().Value;
        Assert.True(options.NoDelay && options.WaitForDataBeforeAllocatingBuffer);
        Assert.Equal((1 << 10, 1 << 10), (options.MaxReadBufferSize, options.MaxWriteBufferSize));
    }

    [Fact]
    public void Connections_get_small_blocks_while_the_large_ones_of_all_ports_are_in_use()
    {
        const int Large = KafkaBlockPoolFactory.BlockBytes;
        KafkaBlockPoolFactory factory = new();
        using MemoryPool<byte> first = factory.Create();
        using MemoryPool<byte> second = factory.Create();
        List<IMemoryOwner<byte>> lent = [.. Enumerable.Range(0, KafkaBlockPoolFactory.KeptBytes / Large).Select(_ => first.Rent(100))];
        Assert.All(lent, block => Assert.Equal(Large, block.Memory.Length));
        Assert.Equal(4 << 10, second.Rent(100).Memory.Length);
        lent[0].Dispose();
        Assert.Equal(Large, second.Rent(100).Memory.Length);
    }

    [Fact]
    public async Task Without_a_socket_answers_arrive_complete_and_in_order()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(onDisk: true, connected: HideSocket);
        await AssertSendsFilesAsync(host);
    }

    [Fact]
    public async Task Answers_are_complete_without_sendfile()
    {
        if (!OperatingSystem.IsLinux()) return;
        await using GatewayHost host = await GatewayHost.StartAsync(onDisk: true, connected: RefuseSendfile);
        await AssertSendsFilesAsync(host);
    }

    [Fact]
    public async Task Without_a_socket_a_disconnected_client_leaves_no_memory_behind()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(onDisk: true, connected: HideSocket);
        host.Node.CreateTopic("t");
        using (KafkaClient client = await host.ConnectAsync())
        {
            for (int i = 0; i < 40; i++) await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch(new string('x', 900_000))), 9);
            await client.SendAsync(KafkaClient.Fetch("t", 0, partitionMaxBytes: 50 << 20), 12);
            await client.Socket.ReceiveAsync(new byte[10_000]);
            client.Socket.LingerState = new LingerOption(true, 0);
        }

        await Eventually.TrueAsync(() => host.Services.Metrics.Connections == 0, "it is gone");
        await host.UntilMemoryIsFree();
        await BadInputTests.AssertServesAsync(host);
        Assert.False(host.Log.Has("its connection failed"));
    }

    [LinuxFact]
    public async Task An_answer_that_its_client_does_not_read_stays_in_the_account_and_not_in_the_kernel()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(onDisk: true);
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        client.Socket.ReceiveBufferSize = 64 << 10;
        await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch(new string('x', 900_000))), 9);
        await client.SendAsync(KafkaClient.Fetch("t", 0, partitionMaxBytes: 1 << 20), 12);
        await Eventually.TrueAsync(() => client.Socket.Available > 0, "the answer has begun");
        await Task.Delay(300); // No event shows that a send is stuck. Without the limit, the kernel would have taken the rest by now.
        Assert.NotEqual(0, host.Services.AnswerMemory.InUse);

        FetchResponse response = await client.ReceiveAsync<FetchResponse>();
        Assert.InRange(response.Responses[0].Partitions[0].Records!.Length, 900_000, 901_000);
        await host.UntilMemoryIsFree();
    }

    /// <summary>Imitates a transport without a socket: TLS, or one in memory.</summary>
    private static void HideSocket(ConnectionContext connection) => connection.Features.Set<IConnectionSocketFeature>(null);

    /// <summary>Linux returns EINVAL from sendfile when the target only appends, which has no other effect on a socket.</summary>
    private static void RefuseSendfile(ConnectionContext connection)
    {
        const int SetFlags = 4;
        const int Append = 0x400;
        const int NonBlocking = 0x800;
        Socket socket = connection.Features.Get<IConnectionSocketFeature>()!.Socket;
        Assert.Equal(0, ControlFile((int)socket.SafeHandle.DangerousGetHandle(), SetFlags, Append | NonBlocking));
    }

    private static async Task AssertSendsFilesAsync(GatewayHost host)
    {
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        byte[] batch = KafkaClient.Batch(new string('x', 300_000));
        for (int i = 0; i < 10; i++) await client.SendAsync(KafkaClient.Produce("t", batch), 9);
        for (int i = 0; i < 10; i++)
            Assert.Equal(i, (await client.ReceiveAsync<ProduceResponse>()).Responses[0].PartitionResponses[0].BaseOffset);

        // All data comes from the segment's file, in pieces larger than the transport's buffer.
        FetchRequest fetch = KafkaClient.Fetch("t", 0, partitionMaxBytes: 16 << 20);
        await client.SendAsync(fetch, 12);
        await client.SendAsync(fetch, 12);
        for (int answer = 0; answer < 2; answer++)
        {
            FetchResponse response = await client.ReceiveAsync<FetchResponse>();
            byte[] records = new byte[response.Responses[0].Partitions[0].Records!.Length];
            response.Responses[0].Partitions[0].Records!.CopyTo(records);
            Assert.Equal(10 * batch.Length, records.Length);
            for (int i = 0; i < 10; i++)
                Assert.Equal(batch.AsSpan(16), records.AsSpan((i * batch.Length) + 16, batch.Length - 16));
        }

        await host.UntilMemoryIsFree();
    }

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int ControlFile(int file, int command, int argument);

    private sealed class CountingFactory : IMemoryPoolFactory<byte>
    {
        private readonly KafkaBlockPoolFactory _inner = new();
        private int _rented;

        public int Rented => Volatile.Read(ref _rented);

        public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => new CountingPool(_inner.Create(options), this);

        private sealed class CountingPool(MemoryPool<byte> inner, CountingFactory factory) : MemoryPool<byte>
        {
            public override int MaxBufferSize => inner.MaxBufferSize;

            public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
            {
                IMemoryOwner<byte> block = inner.Rent(minBufferSize);
                Assert.Equal(KafkaBlockPoolFactory.BlockBytes, block.Memory.Length);
                Interlocked.Increment(ref factory._rented);
                return block;
            }

            protected override void Dispose(bool disposing) => inner.Dispose();
        }
    }
}
