using System.Net.Sockets;
using Chronik.Gateway.Lookups;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Gateway.Tests;

/// <summary>Segments that fail while their bytes are sent. A test cannot make a real file lose a sector, so it cuts the file.</summary>
public sealed class UnreadableFileTests
{
    [Theory]
    [InlineData(100_000, true)] // With sendfile.
    [InlineData(1_000, true)] // A small range is copied.
    [InlineData(100_000, false)] // Through the pipe, as with TLS.
    public async Task After_a_failed_send_the_next_fetch_gets_all_that_can_be_read(int valueBytes, bool hasSocket)
    {
        await using GatewayHost host = await StartAsync(hasSocket);
        host.Node.CreateTopic("t", partitions: 2);
        PartitionLog log = LogOf(host);
        byte[] batch = KafkaClient.Batch(new string('x', valueBytes));
        using (KafkaClient first = await host.ConnectAsync())
        {
            foreach (int partition in (int[])[0, 0, 0, 1]) await first.CallAsync(KafkaClient.Produce("t", batch, partition: partition), 9);
            log.FlushTails();
            using (SafeFileHandle file = File.OpenHandle(log.Segments[0].LogPath, access: FileAccess.Write, share: FileShare.ReadWrite))
                RandomAccess.SetLength(file, log.SizeBytes - 100);
            Assert.NotNull(await Record.ExceptionAsync(() => FetchBothAsync(first, offset: 0)));
        }

        Assert.True(log.FailedReads.Exist);
        using KafkaClient client = await host.ConnectAsync();
        Assert.Equal([(KafkaError.None, 2 * batch.Length), (KafkaError.None, batch.Length)], await FetchBothAsync(client, offset: 0));
        Assert.Equal([(KafkaError.KafkaStorageError, 0), (KafkaError.None, batch.Length)], await FetchBothAsync(client, offset: 2));
        await host.UntilMemoryIsFree();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lost_client_is_no_damage(bool hasSocket)
    {
        await using GatewayHost host = await StartAsync(hasSocket);
        host.Node.CreateTopic("t");
        using (KafkaClient client = await host.ConnectAsync())
        {
            for (int i = 0; i < 30; i++) await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch(new string('x', 900_000))), 9);
            await client.SendAsync(KafkaClient.Fetch("t", 0, partitionMaxBytes: 50 << 20), 12);
            await client.Socket.ReceiveAsync(new byte[10_000]);
            client.Socket.LingerState = new LingerOption(true, 0);
        }

        await Eventually.TrueAsync(() => host.Services.Metrics.Connections == 0, "it is gone");
        Assert.False(LogOf(host).FailedReads.Exist);
    }

    [Fact]
    public async Task A_share_group_gets_the_records_before_a_lost_sector()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        byte[] batch = KafkaClient.Batch(new string('x', 20_000));
        for (int i = 0; i < 3; i++) await rig.ProduceAsync(batch);
        PartitionLog log = LogOf(rig.Host);
        log.FlushTails();
        ((MemoryDisk)rig.Host.Disk).LoseSector(log.Segments[0].LogPath, log.SizeBytes - 100);

        Assert.Equal(2 * batch.Length, ShareRig.BytesOf(await rig.FetchAsync(await rig.ConnectAsync(), records: 3)).Length);
        Assert.True(log.FailedReads.Exist);
    }

    private static Task<GatewayHost> StartAsync(bool hasSocket) => GatewayHost.StartAsync(
        onDisk: true, connected: hasSocket ? null : connection => connection.Features.Set<IConnectionSocketFeature>(null));

    private static PartitionLog LogOf(GatewayHost host) => host.Node.FindLocalPartition("t", 0).Partition!.View.Log;

    private static async Task<(KafkaError Error, int Bytes)[]> FetchBothAsync(KafkaClient client, long offset)
    {
        FetchRequest request = KafkaClient.Fetch("t", offset);
        request.Topics[0].Partitions.Add(new() { Partition = 1, PartitionMaxBytes = 1 << 20 });
        FetchResponse response = await client.CallAsync(request, 12);
        return [.. response.Responses[0].Partitions.Select(one => ((KafkaError)one.ErrorCode, one.Records!.Length))];
    }
}
