using Chronik.Admin;
using Chronik.Broker.Partitions;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Testing;

namespace Chronik.Cli.Tests;

public sealed class ImportPlanTests(ImportFixture import) : IClassFixture<ImportFixture>
{
    private const string NoLimit = "9223372036854775807";
    private const string Difference = "message.timestamp.difference.max.ms";
    private const string After = "message.timestamp.after.max.ms";
    private const string Before = "message.timestamp.before.max.ms";
    private const string Validation = "confluent.value.schema.validation";

    [Fact]
    public async Task Plan_and_run_name_the_topics_that_begin_with_two_underscores()
    {
        const string Note = "__heartbeat: a topic that begins with __ is copied only if you name it";
        await import.Source.OutputAsync("topic create __heartbeat");
        Assert.Matches(Note, await import.OutputAsync("plan"));
        Assert.DoesNotMatch(Note, await import.OutputAsync("plan __heartbeat"));

        await using ChronikBroker source = await ChronikBroker.StartAsync();
        await source.CreateTopicAsync("__heartbeat");
        Assert.Matches(Note, (await import.Target.RunAsync($"import run --from {source.BootstrapServers}")).Errors);
    }

    [Fact]
    public async Task The_plan_names_a_hanging_transaction()
    {
        await import.Source.OutputAsync("topic create held -p 1");
        await import.Source.OutputAsync("produce held", "before");

        // No client can make a transaction hang, so the batch bypasses the gateway.
        Partition partition = import.Source.Broker.Host.Node!.Find(new TopicPartition("held", 0))!;
        RecordBatchBuilder batch = new() { ProducerId = 77, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true };
        BufferSlice bytes = new BufferPool().Copy(batch.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, [1]).Build());
        partition.Append(new AppendRequest(bytes, RequiredAcks.All, null, 0) { ConfirmedAt = partition.View.HighWatermark });
        bytes.Release();
        await import.Source.OutputAsync("produce held", "after");

        Assert.Matches("held-0: the copy cannot pass offset 1, where producer 77 has a hanging", await import.OutputAsync("plan held"));
    }

    [Fact]
    public async Task Schema_validation_comes_along_only_with_its_subject()
    {
        await import.Source.OutputAsync($"topic create typed untyped -c {Validation}=true -c chronik.schema.validation=payload");
        await ImportSetupTests.RegisterAsync(import.Source, "typed-value", "string");

        string plan = await import.OutputAsync("plan typed untyped");

        Assert.Matches($@"\buntyped: {Validation}=true is not copied: the import brings no subject", plan);
        Assert.DoesNotMatch(@"\btyped[,:] |cannot be created", plan);
    }

    [Fact]
    public void Schema_validation_stays_behind_with_another_strategy()
    {
        SettingRow[] rows = [new(Validation, "true", "topic"), new("confluent.value.subject.name.strategy", "RecordNameStrategy", "topic")];
        Assert.Matches("strategy", new CopiedValidation(["t-value"]).WhyNotCopied("t", rows[0], rows));
    }

    [Theory]
    [InlineData($"{Difference}={NoLimit}", After, NoLimit)]
    [InlineData($"{Difference}=5", After, "5")]
    [InlineData($"{Difference}=5", Before, "5")]
    [InlineData($"{Difference}=5 {After}={NoLimit}", After, "5")]
    [InlineData($"{Difference}=5 {After}=7", After, "7")]
    [InlineData("retention.ms=1", After, NoLimit)]
    [InlineData("retention.bytes=-2", "retention.bytes", "-1")]
    [InlineData("max.message.bytes=4294967295", "max.message.bytes", "2147483647")]
    public void A_setting_is_copied_as_what_it_means(string atSource, string name, string value)
    {
        IEnumerable<SettingRow> rows =
            atSource.Split(' ').Select(one => one.Split('=')).Select(one => new SettingRow(one[0], one[1], "default"));
        ImportTopic topic = new("t", "cluster", new DescribedTopic(new() { Partitions = [new() { ReplicaNodes = [1] }] }, []), Copy: null);

        NewCopy copy = NewCopy.Of(topic, rows, new(null, [], CopiesAcls: true), brokers: 1, CopiedValidation.WithoutSchemas);

        Assert.Equal(value, copy.Settings.GetValueOrDefault(name));
        Assert.Empty(copy.Notes);
    }
}
