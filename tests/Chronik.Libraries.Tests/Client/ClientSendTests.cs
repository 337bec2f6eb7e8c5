using System.Net;
using System.Net.Sockets;
using Chronik.Cli.Tests;
using Chronik.Hosting.Tests;

namespace Chronik.Client.Tests;

[Collection(ClientBroker.Name)]
public sealed class ClientSendTests(BrokerFixture broker)
{
    private string Servers => broker.Broker.BootstrapServers;

    [Theory]
    [InlineData("Send", "On disk at offset 0")]
    [InlineData("Schedules and keys", "1: 10")]
    public async Task The_programs_of_the_readme_run(string heading, string output)
    {
        string code = Assert.Single(DocumentCode.Blocks(DocumentCode.Section("src/Chronik.Client/README.md", heading), "csharp"));
        List<string> lines = [];
        await DocumentCode.RunProgramAsync(code.Replace("localhost:9092", Servers), [], lines.Add, () => "");
        Assert.Equal([output], lines);
    }

    [Fact]
    public async Task Records_keep_their_order_and_are_written_once_although_an_answer_is_lost()
    {
        await using ChronikClient client = new(Servers);
        broker.Broker.DropNextAnswer("Produce");
        int[] numbers = [.. Enumerable.Range(0, 2000)];
        RecordPosition[] written = await Task.WhenAll(numbers.Select(i => client.SendAsync("auto-created", i, new() { Key = "k" })));
        Assert.Equal(numbers, written.Select(position => (int)position.Offset));
        Assert.Equal(string.Concat(numbers.Select(i => $"{i}\n")), await broker.OutputAsync("consume auto-created"));
    }

    [Fact]
    public async Task A_bad_record_fails_alone_and_is_not_written()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "small", 1, "max.message.bytes=500");
        Task[] sends =
        [
            client.SendAsync("small", "first"), client.SendAsync("small", new byte[1000]), client.SendAsync("small", typeof(int)),
            client.SendAsync("small", new Mail("last")),
        ];
        await AssertRefusedAsync(sends[1], "500 are allowed (max.message.bytes)");
        await AssertRefusedAsync(sends[2], "System.Type");
        await Task.WhenAll(sends[0], sends[3]);
        Assert.Equal("first\n{\"text\":\"last\"}\n", await broker.OutputAsync("consume small"));
    }

    [Fact]
    public async Task A_scheduled_record_is_delivered_unless_it_is_cancelled()
    {
        await broker.Broker.CreateTopicAsync("due");
        await using ChronikClient client = ClientApp.Connect(Servers, "later", 3, "schedule.target=due");
        DateTimeOffset tomorrow = DateTimeOffset.UtcNow.AddDays(1);
        await client.SendAsync("later", "cancelled", new() { DeliverAt = tomorrow, ScheduleId = "a" });
        await client.SendAsync("later", "waits", new() { DeliverAt = tomorrow, ScheduleId = "b" });
        await client.CancelAsync("later", "a");
        await client.SendAsync("later", "now", new() { DeliverAt = DateTimeOffset.UtcNow });
        Assert.Equal("now\n", await Eventually.GetAsync(() => broker.OutputAsync("consume due"), output => output != ""));
        await Eventually.GetAsync(
            () => broker.OutputAsync("schedule list later"), output => output.Contains("\tb\t") && !output.Contains("\ta\t"));
    }

    [Fact]
    public async Task A_topic_that_would_ignore_a_time_or_a_version_is_refused_and_never_created()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "plain", 1);
        await AssertRefusedAsync(client.SendAsync("plain", "x", new() { DeliverAt = DateTimeOffset.UtcNow }), "schedule.target");
        await AssertRefusedAsync(client.PutAsync("plain", "k", "x", 0), "key.index=versions");
        await AssertRefusedAsync(client.PutAsync("never-created", "k", "x", 0), "There is no topic");

        await broker.OutputAsync("topic delete plain --yes");
        await broker.OutputAsync("topic create plain -p 1 -c key.index=versions");
        Assert.Equal(1, await client.PutAsync("plain", "k", "x", 0));
    }

    [Fact]
    public async Task Without_a_broker_calls_end_after_the_timeout_or_when_they_are_cancelled()
    {
        using Socket closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using ChronikClient client = new($"{closed.LocalEndPoint};Timeout=00:00:01");
        using CancellationTokenSource cancel = new();
        Task[] cancelled = [client.SendAsync("t", "x", null, cancel.Token), client.GetAsync<string>("t", "k", cancel.Token)];
        await cancel.CancelAsync();
        foreach (Task call in cancelled) await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        foreach (Task call in (Task[])[client.SendAsync("t", "x"), client.GetAsync<string>("t", "k")])
        {
            ChronikException failure = await Assert.ThrowsAsync<ChronikException>(() => call);
            Assert.Equal((true, false), (failure.IsTransient, failure.MayBeWritten));
            Assert.Contains("no broker answers", failure.Message);
        }
    }

    [Fact]
    public async Task The_health_check_does_not_wait_for_a_frozen_broker()
    {
        using TcpListener frozen = new(IPAddress.Loopback, 0);
        frozen.Start();
        ExternalDialer dialer = new($"{frozen.LocalEndpoint},{Servers}", new ChronikClientOptions());
        using CancellationTokenSource stop = new(Eventually.Timeout);
        while (!frozen.Pending()) Assert.Null(await BrokerProbe.FindProblemAsync(dialer, Timeout.InfiniteTimeSpan, stop.Token));
    }

    [Fact]
    public async Task Disposal_writes_the_last_records_and_refuses_new_ones()
    {
        ChronikClient client = ClientApp.Connect(Servers, "last", 1);
        await client.SendAsync("last", "first");
        Task<RecordPosition> unfinished = client.SendAsync("last", "second");
        await client.DisposeAsync();
        Assert.Equal(1, (await unfinished).Offset);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => client.SendAsync("last", "third"));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => client.GetAsync<string>("last", "k"));
    }

    private static async Task AssertRefusedAsync(Task send, string cause)
    {
        ChronikException failure = await Assert.ThrowsAsync<ChronikException>(() => send);
        Assert.Contains(cause, failure.Message);
        Assert.Equal((false, false), (failure.IsTransient, failure.MayBeWritten));
    }
}
