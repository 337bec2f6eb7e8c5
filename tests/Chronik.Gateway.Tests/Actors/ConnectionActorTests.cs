using System.Buffers.Binary;
using System.IO.Pipelines;
using Akka.Actor;
using Akka.TestKit;
using Chronik.Broker.Partitions;
using Chronik.Broker.Tests;
using Chronik.Gateway.Handlers;
using Chronik.Gateway.Network;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Storage.Testing;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Time.Testing;
using ProduceAnswer = Chronik.Protocol.Messages.ProduceResponse.PartitionProduceResponse;

namespace Chronik.Gateway.Tests.Actors;

/// <summary>A real <see cref="ConnectionActor"/>. Two pipes take the place of its socket, and probes that of the replicas.</summary>
public sealed class ConnectionActorTests : ActorTest
{
    private const short Version = 11;

    private readonly FakeTimeProvider _time = new();
    private readonly GatewayMetrics _metrics = new(new NodeMeters());
    private readonly Pipe _requests = new();
    private readonly Pipe _responses = new();
    private readonly FakeNode _node;
    private readonly IActorRef _actor;

    public ConnectionActorTests()
    {
        BufferPool buffers = new();
        _node = new FakeNode(Sys, buffers, new MemoryDisk(), "/data");
        GatewayServices services = new(_node, new GatewaySettings(), buffers, Sys.Scheduler, _metrics, new Lines(), _time);
        DefaultConnectionContext socket = new() { Transport = new Pipes(_requests.Reader, _responses.Writer) };
        KafkaConnection connection = new(1, socket, services);
        _actor = Sys.ActorOf(Props.Create(() => new ConnectionActor(connection, new ApiTable(services))));
        _ = connection.RunAsync();
    }

    [Fact]
    public async Task Answers_keep_the_order_of_their_requests()
    {
        TestProbe slow = LeadWithProbe("slow");
        TestProbe fast = LeadWithProbe("fast");
        await SendAsync(1, Produce("slow"));
        await SendAsync(2, Produce("fast"));

        Commit(await fast.ExpectMsgAsync<AppendRequest>(), offset: 20); // The second request does not wait for the first.
        await ExpectNoResponseAsync();
        Commit(await slow.ExpectMsgAsync<AppendRequest>(), offset: 10);

        Assert.Equal(10, (await ExpectResponseAsync(1)).BaseOffset);
        Assert.Equal(20, (await ExpectResponseAsync(2)).BaseOffset);
    }

    [Fact]
    public async Task A_batch_goes_to_the_leader_here_or_its_producer_is_sent_to_the_leader()
    {
        TestProbe leader = LeadWithProbe("here");
        _node.CreateTopicOn(_node.AddBroker(8), "elsewhere");

        await SendAsync(1, Produce("elsewhere"));
        await SendAsync(2, Produce("here"));

        ProduceAnswer redirect = await ExpectResponseAsync(1);
        Assert.Equal(((short)KafkaError.NotLeaderOrFollower, 8), (redirect.ErrorCode, redirect.CurrentLeader.LeaderId));
        Commit(await leader.ExpectMsgAsync<AppendRequest>(), offset: 0);
        Assert.Equal((short)KafkaError.None, (await ExpectResponseAsync(2)).ErrorCode);
    }

    [Fact]
    public async Task A_request_times_out_if_its_replica_does_not_answer()
    {
        TestProbe silent = LeadWithProbe("t");
        ProduceRequest request = Produce("t");
        await SendAsync(1, request);
        await silent.ExpectMsgAsync<AppendRequest>();
        await ExpectNoResponseAsync();

        _time.Advance(TimeSpan.FromMilliseconds(request.TimeoutMs));

        Assert.Equal((short)KafkaError.RequestTimedOut, (await ExpectResponseAsync(1)).ErrorCode);
    }

    [Fact]
    public async Task When_the_client_sends_no_more_the_actor_stops_after_its_last_answer()
    {
        TestProbe leader = LeadWithProbe("t");
        await WatchAsync(_actor);
        await SendAsync(1, Produce("t"));
        await _requests.Writer.CompleteAsync();

        Commit(await leader.ExpectMsgAsync<AppendRequest>(), offset: 0);

        await ExpectResponseAsync(1);
        await ExpectTerminatedAsync(_actor);
    }

    protected override void AfterAll()
    {
        Shutdown();
        _node.Dispose();
        _metrics.Dispose();
    }

    private static ProduceRequest Produce(string topic) => KafkaClient.Produce(topic, KafkaClient.Batch("value"));

    private static void Commit(AppendRequest append, long offset) =>
        append.Answer(new AppendResult(KafkaError.None, new KafkaOffset(offset), AppendResult.NoAppendTime, KafkaOffset.Zero, null));

    /// <summary>Creates a topic with one partition. The probe that is returned leads it.</summary>
    private TestProbe LeadWithProbe(string topic)
    {
        TestProbe probe = CreateTestProbe();
        Partition partition = _node.Find(_node.CreateTopic(topic).Id, 0)!;
        _node.Replace(new Partition(partition.Name, partition.Id, probe, partition.View));
        return probe;
    }

    private async Task SendAsync(int correlationId, ProduceRequest request) =>
        await _requests.Writer.WriteAsync(KafkaClient.Frame(request, Version, correlationId));

    private async Task ExpectNoResponseAsync()
    {
        await _actor.Ask<ActorIdentity>(new Identify(null), Eventually.Timeout); // The actor has handled all earlier messages.
        Assert.False(_responses.Reader.TryRead(out _));
    }

    private async Task<ProduceAnswer> ExpectResponseAsync(int correlationId)
    {
        byte[] frame = await ReadAsync(BinaryPrimitives.ReadInt32BigEndian(await ReadAsync(sizeof(int))));
        ProduceResponse response = (ProduceResponse)RequestDecoder.ReadResponse(ApiKey.Produce, Version, frame, out int answered);
        Assert.Equal(correlationId, answered);
        return response.Responses[0].PartitionResponses[0];
    }

    private async Task<byte[]> ReadAsync(int count)
    {
        byte[] bytes = new byte[count];
        await _responses.Reader.AsStream().ReadExactlyAsync(bytes).AsTask().WaitAsync(Eventually.Timeout);
        return bytes;
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
