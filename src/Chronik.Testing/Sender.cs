using System.Buffers.Binary;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Server;
using Chronik.Server.Hosting;

namespace Chronik.Testing;

/// <summary>Writes a single record, over a new connection within the process, which needs no login.</summary>
internal static class Sender
{
    private const short Version = 9;
    private const int TimeoutMs = 30_000;

    public static async Task<long> SendAsync(TestNode broker, string topic, int partition, string? key, string value)
    {
        byte[] batch = new RecordBatchBuilder().Add(
            DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), RecordText.BytesOf(key), RecordText.Strict.GetBytes(value)).Build();
        ProduceRequest request = new()
        {
            Acks = -1,
            TimeoutMs = TimeoutMs,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = partition, Records = new MemoryRecords(batch) }] }],
        };
        ProduceResponse.PartitionProduceResponse answer = (await AskAsync(broker, request).ConfigureAwait(false)).Responses[0]
            .PartitionResponses[0];
        KafkaError error = (KafkaError)answer.ErrorCode;
        return error switch
        {
            KafkaError.None => answer.BaseOffset,
            KafkaError.UnknownTopicOrPartition => throw new InvalidOperationException(
                $"There is no partition {partition} of a topic {topic}: create it with {nameof(ChronikBroker.CreateTopicAsync)}."),
            _ => throw new InvalidOperationException($"The record was refused by {topic}-{partition}: {error}. {answer.ErrorMessage}"),
        };
    }

    private static async Task<ProduceResponse> AskAsync(TestNode broker, ProduceRequest request)
    {
        ChronikHost host = broker.Host;
        InProcessConnection connection = InProcessConnection.Open(host.ServeAsync, host.Ended, TestDialer.ClientId);
        await using Stream requests = connection.Requests;
        await using Stream answers = connection.Answers;
        await requests.WriteAsync(Frame(request)).ConfigureAwait(false);
        byte[] lengthPrefix = new byte[4];
        await answers.ReadExactlyAsync(lengthPrefix).ConfigureAwait(false);
        byte[] frame = new byte[BinaryPrimitives.ReadInt32BigEndian(lengthPrefix)];
        await answers.ReadExactlyAsync(frame).ConfigureAwait(false);
        return (ProduceResponse)RequestDecoder.ReadResponse(ApiKey.Produce, Version, frame, out _);
    }

    private static byte[] Frame(ProduceRequest request)
    {
        using KafkaWriter writer = new();
        RequestFrame.Write(writer, request, Version, 0, TestDialer.ClientId);
        return writer.ToArray();
    }
}
