using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using static Chronik.Cli.Tests.ImportFixture;

namespace Chronik.Cli.Tests;

/// <summary>What a broker answers about a copy. The test plays the importer and the consumers.</summary>
public sealed class UnfinishedCopyTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_fetch_beyond_the_end_gets_no_error_until_the_copy_is_finished()
    {
        await CreateAsync("beyond");
        await AppendAsync(broker, "beyond", "x", [Batch("0 a 1")]);
        Assert.Equal((0, -1), await FetchAsync("beyond", offset: 5, epoch: -1));
        await FinishAsync("beyond", end: 1);
        Assert.Equal(((int)KafkaError.OffsetOutOfRange, -1), await FetchAsync("beyond", offset: 5, epoch: -1));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(7)]
    public async Task No_epoch_of_the_source_ends_before_the_imported_end(int epoch)
    {
        string topic = $"epoch-{epoch}";
        await CreateAsync(topic, epoch);
        await AppendAsync(broker, topic, "x", [Batch("0 a 1"), Batch("1 b 2")]);
        Assert.Equal((0, -1), await FetchAsync(topic, offset: 5, epoch));
        await FinishAsync(topic, end: 2);
        await broker.OutputAsync($"produce {topic}", "own\n");
        Assert.Equal((0, -1), await FetchAsync(topic, offset: 2, epoch));
        Assert.Equal((0, 2), await FetchAsync(topic, offset: 3, epoch));
    }

    [Fact]
    public async Task An_old_source_may_skip_epochs_and_offsets_like_a_recovery()
    {
        await CreateAsync("old", epoch: 2_500);
        MetadataResponse.MetadataResponseTopic raised = await UseAsync(broker, cluster => cluster.TopicAsync("old", [0]));
        Assert.InRange(raised.Partitions[0].LeaderEpoch, 2_501, 2_700);

        await AppendAsync(broker, "old", "x", [], start: 5_000_000_000);
        await AppendAsync(broker, "old", "x", [Batch("5000000000 a 1")], end: 5_000_000_000);
        await AppendAsync(broker, "old", "x", [], end: 5_000_000_001, start: 8_000_000_000);
        ImportResponse last = await AppendAsync(broker, "old", "x", [Batch("8000000000 b 2")], end: 8_000_000_000);
        Assert.Equal((0, 8_000_000_001), (last.Partitions[0].ErrorCode, last.Partitions[0].EndOffset));
    }

    [Fact]
    public async Task The_epoch_has_a_limit_and_does_not_jump_in_a_running_topic()
    {
        await broker.RefusedAsync("topic create absurd -c chronik.import.epoch=100001", "at most 100000");
        await CreateAsync("running", epoch: 5);
        await broker.RefusedAsync("topic config running chronik.import.epoch=900", "can only be removed");
    }

    [Fact]
    public async Task A_share_group_waits_at_its_start_without_a_lag()
    {
        await CreateAsync("queue");
        AlterShareGroupOffsetsRequest request = new() { GroupId = "workers" };
        request.Topics.Add(new() { TopicName = "queue", Partitions = [new() { PartitionIndex = 0, StartOffset = 2 }] });
        await Eventually.TrueAsync(async () =>
            await AskAsync(request) is { ErrorCode: 0, Responses: [{ Partitions: [{ ErrorCode: 0 }] }] });
        Assert.Equal((2, 0), await DescribeAsync());
        await AppendAsync(broker, "queue", "x", [Batch("0 a 1"), Batch("1 b 2"), Batch("2 c 3")]);
        Assert.Equal((2, 1), await DescribeAsync());

        Task<T> AskAsync<T>(IRequestMessage<T> message, short version = 0)
            where T : IResponseMessage =>
            UseAsync(broker, async cluster => await (await cluster.CoordinatorAsync("workers")).AskAsync(message, version));

        async Task<(long Start, long Lag)> DescribeAsync()
        {
            DescribeShareGroupOffsetsRequest question = new() { Groups = [new() { GroupId = "workers", Topics = null }] };
            DescribeShareGroupOffsetsResponse answer = await AskAsync(question, version: 1);
            return answer.Groups[0].Topics[0].Partitions.Select(one => (one.StartOffset, one.Lag)).Single();
        }
    }

    private Task<string> CreateAsync(string topic, int epoch = 0) =>
        broker.OutputAsync($"topic create {topic} -p 1 -c chronik.import.source=x -c chronik.import.epoch={epoch} -c retention.ms=-1");

    private async Task FinishAsync(string topic, long end)
    {
        await broker.OutputAsync($"topic config {topic} chronik.import.ends={end} --reset chronik.import.source");
        await Eventually.TrueAsync(async () => await ImportAsync(topic) == KafkaError.PolicyViolation);
    }

    private Task<KafkaError> ImportAsync(string topic) => UseAsync(broker, async cluster =>
    {
        ImportRequest request = new() { Partitions = [new() { Topic = topic, Source = "x" }] };
        return (KafkaError)(await cluster.AskAnyAsync(request, version: 0)).Partitions[0].ErrorCode;
    });

    /// <summary>The error, and where the log has diverged; -1 if it has not.</summary>
    private Task<(int Error, long DivergesAt)> FetchAsync(string topic, long offset, int epoch) => UseAsync(broker, async cluster =>
    {
        FetchRequest request = new() { MaxBytes = 1_000 };
        request.Topics.Add(new() { Topic = topic, Partitions = [new() { FetchOffset = offset, LastFetchedEpoch = epoch }] });
        FetchResponse.PartitionData data = (await cluster.AskAnyAsync(request, version: 12)).Responses[0].Partitions[0];
        return ((int)data.ErrorCode, data.DivergingEpoch.EndOffset);
    });
}
