using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Testing;

namespace Chronik.Windows.Probe;

/// <summary>Starts three brokers, writes a record, loses the leader, and reads the record from the new leader's port.</summary>
internal static class LostBroker
{
    private const string Topic = "orders";
    private const short FetchVersion = 12;

    public static async Task<string> WriteAndReadAsync(string value)
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3);
        await cluster.CreateTopicAsync(Topic);
        await cluster.ProduceAsync(Topic, "anna", value);
        await cluster.LoseNodeAsync(await cluster.LeaderOfAsync(Topic));
        int leader = await cluster.LeaderOfAsync(Topic);
        return FirstValue(await FetchAsync(IPEndPoint.Parse(cluster.BootstrapServers.Split(',')[leader - 1])));
    }

    private static async Task<FetchResponse> FetchAsync(IPEndPoint broker)
    {
        FetchRequest request = new()
        {
            MaxWaitMs = 30_000,
            MinBytes = 1,
            Topics = [new() { Topic = Topic, Partitions = [new() { PartitionMaxBytes = 1 << 20 }] }],
        };
        using KafkaWriter writer = new();
        RequestFrame.Write(writer, request, FetchVersion, 0, "probe");
        using TcpClient client = new();
        await client.ConnectAsync(broker);
        NetworkStream stream = client.GetStream();
        await stream.WriteAsync(writer.ToArray());
        byte[] size = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(size);
        byte[] frame = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
        await stream.ReadExactlyAsync(frame);
        return (FetchResponse)RequestDecoder.ReadResponse(ApiKey.Fetch, FetchVersion, frame, out _);
    }

    private static string FirstValue(FetchResponse response)
    {
        FetchResponse.PartitionData partition = response.Responses[0].Partitions[0];
        if (partition.Records is MemoryRecords { Length: > 0 } records)
        {
            foreach (RecordView record in new RecordBatchView(records.Memory.Span).Records()) return Encoding.UTF8.GetString(record.Value);
        }

        throw new InvalidOperationException($"The fetch returned no record, and the error code {partition.ErrorCode}.");
    }
}
