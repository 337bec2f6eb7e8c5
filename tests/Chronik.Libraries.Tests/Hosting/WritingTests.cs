using System.Collections.Concurrent;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.Supervision;
using Chronik.Server.Configuration;

namespace Chronik.Hosting.Tests;

[Collection(nameof(RemoteApplications))]
public sealed class WritingTests(RemoteFixture remote)
{
    private static readonly Produce<Order> Tea = new("anna", new Order("tea", 1));

    [Fact]
    public async Task A_record_chooses_its_partition()
    {
        await using RemoteApp app = await remote.StartAsync("chosen", change: o => o.Topics["chosen"] = 3);
        for (int i = 0; i < 3; i++) Assert.Equal(i, (await app.WriteAsync(Tea with { Partition = i })).Partition);
        Exception refused = await Assert.ThrowsAsync<InvalidOperationException>(() => app.WriteAsync(Tea with { Partition = 3 }));
        Assert.Equal("chosen has the partitions 0 to 2, and no partition 3.", refused.Message);
        await Assert.ThrowsAsync<InvalidOperationException>(() => app.WriteAsync(Tea with { Partition = -1 }));
    }

    [Fact]
    public void Unknown_options_are_refused()
    {
        Assert.Throws<ArgumentException>(() => new ChronikProducerOptions { Compression = "zip" });
        Assert.Throws<ArgumentException>(() => new ChronikProducerOptions { Partitioner = "crc" });
    }

    [Fact]
    public async Task A_serializer_that_awaits_keeps_the_order_and_sees_topic_and_headers()
    {
        await using RemoteApp app = await remote.StartAsync("awaited", akka => akka.WithChronikSerializer(new InHeader()));
        await Task.WhenAll(Enumerable.Range(0, 9).Select(n => app.WriteAsync(Tea with { Value = new Order("tea", n) })));
        app.Subscribe(ChronikSubscription.Props<Order>("awaited", "awaited"));
        await ExpectAllAsync();
        _ = ChronikSource.Create<Order>("awaited", "awaited-stream").RunForeach(one =>
        {
            one.Ack();
            app.Add(one.Record);
        }, app.System);
        await ExpectAllAsync();

        async Task ExpectAllAsync()
        {
            for (int n = 0; n < 9; n++) Assert.Equal(new Order("tea in awaited", n), (await app.NextAsync<Received<Order>>()).Value);
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_subscription_and_a_source_retry_a_deserializer_whose_registry_is_away()
    {
        await using RemoteApp app = await remote.StartAsync("retried", akka => akka.WithChronikSerializer(new AwayAtFirst()));
        await app.WriteAsync(Tea);
        app.Subscribe(ChronikSubscription.Props<Order>("retried", "retried"));
        _ = ChronikSource.Create<Order>("retried", "retried-stream").RunForeach(one =>
        {
            one.Ack();
            app.Add((object?)one.Unreadable ?? one.Record);
        }, app.System);
        for (int reader = 0; reader < 2; reader++) Assert.Equal(Tea.Value, (await app.NextAsync<Received<Order>>()).Value);
    }

    [Fact]
    public async Task Topics_get_their_settings_and_a_flow_may_skip_a_refused_record()
    {
        await Assert.ThrowsAsync<ChronikStartException>(() => remote.StartAsync("soon", change: o => o.TopicSettings["typo"] = []));
        await using RemoteApp app = await remote.StartAsync("soon", change: o =>
        {
            o.TopicSettings["soon"] = new() { ["schedule.target"] = "now" };
            o.Topics["now"] = 1;
        });
        IEnumerable<int> written = await Source.From([1, 2, 31, 3])
            .Via(ChronikFlow.Create("soon", (int days) => Tea with { DeliverAt = DateTimeOffset.UtcNow.AddDays(days) })
                .WithAttributes(ActorAttributes.CreateSupervisionStrategy(Deciders.ResumingDecider)))
            .Select(done => done.Element).RunWith(Sink.Seq<int>(), app.System).WaitAsync(Eventually.Timeout);
        Assert.Equal([1, 2, 3], written);
    }

    /// <summary>Fails each reader's first attempt. A reader passes the same array in each attempt.</summary>
    private sealed class AwayAtFirst : IAsyncRecordSerializer<Order>
    {
        private readonly ConcurrentDictionary<ReadOnlyMemory<byte>, bool> _tried = new();

        public ValueTask<byte[]> SerializeAsync(Order value, RecordContext context) => ValueTask.FromResult<byte[]>([(byte)value.Count]);

        public ValueTask<Order> DeserializeAsync(ReadOnlyMemory<byte> bytes, RecordContext context) => _tried.TryAdd(bytes, true)
            ? throw new HttpRequestException("the registry is away")
            : ValueTask.FromResult(new Order("tea", bytes.Span[0]));
    }

    private sealed class InHeader : IAsyncRecordSerializer<Order>
    {
        public async ValueTask<byte[]> SerializeAsync(Order value, RecordContext context)
        {
            await Task.Delay(value.Count % 2 * 10);
            context.Headers.Add(RecordHeader.Of("goods", value.Goods));
            return [(byte)value.Count];
        }

        public async ValueTask<Order> DeserializeAsync(ReadOnlyMemory<byte> bytes, RecordContext context)
        {
            await Task.Delay(bytes.Span[0] % 2 * 10);
            return new Order($"{context.Headers[0].Text} in {context.Topic}", bytes.Span[0]);
        }
    }
}
