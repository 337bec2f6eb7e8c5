using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Supervision;
using Chronik.Journal;

namespace Chronik.Hosting.Tests;

public sealed class StrayRecordTests(JournalFixture shop) : OwnJournal(shop)
{
    [Fact]
    public async Task An_older_topic_keeps_working_with_its_stray_record_and_refuses_new_ones()
    {
        await CreateOlderTopicAsync();
        await Shop.ProduceAsync(Events, "anna", "hello");
        await StartAsync();
        Assert.Equal(1L, await (await OpenAsync()).WriteAsync("a"));
        Assert.Equal("a", (await OpenAsync()).Recovered);
        await Assert.ThrowsAnyAsync<Confluent.Kafka.KafkaException>(() => Shop.ProduceAsync(Events, "anna", "hello"));
        await Assert.ThrowsAnyAsync<Confluent.Kafka.KafkaException>(() => Shop.ProduceAsync(Events, "anna", "hello", "chronik.version=2"));
        Assert.Equal("a", await WordsAsync());
    }

    [Theory]
    [InlineData("chronik.version=1")]
    [InlineData("chronik.version=1", "akka.serializer=1")]
    public async Task An_unreadable_event_names_its_offset_and_can_be_skipped(params string[] headers)
    {
        await CreateOlderTopicAsync();
        await Shop.ProduceAsync(Events, "anna", "{not json", headers);
        await StartAsync();
        await (await OpenAsync("ben")).WriteAsync("b");
        Assert.Contains($"offset 0 of {Events}", Assert.IsType<ChronikJournalException>((await OpenAsync()).Recovered).Message);
        await Assert.ThrowsAsync<ChronikJournalException>(() => WordsAsync());
        Attributes resume = ActorAttributes.CreateSupervisionStrategy(Deciders.ResumingDecider);
        Assert.Equal("b", await WordsAsync(Queries.CurrentAllEvents(Offset.NoOffset()).WithAttributes(resume)));

        await StartAsync(options => options.SkippedOffsets = [0]);
        Assert.Equal(2L, await (await OpenAsync()).WriteAsync("a"));
        Assert.Equal("b a", await WordsAsync());
    }

    private Task CreateOlderTopicAsync() => Shop.Broker.CreateTopicAsync(Events, 1, ("key.index", "versions"), ("retention.ms", "-1"));
}
