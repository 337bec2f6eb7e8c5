using System.Text;
using Confluent.Kafka;

namespace Chronik.Cli.Tests;

public sealed class OperatorCommandTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Settings_of_brokers_and_groups_are_changed_with_units_and_reset()
    {
        Assert.Equal("log.retention.ms\t259200000\tcluster\n", await chronik.OutputAsync("cluster config log.retention.ms=3d"));
        Assert.Equal("log.retention.ms\t3600000\tbroker\n", await chronik.OutputAsync("cluster config --broker 1 log.retention.ms=1h"));
        string all = await chronik.OutputAsync("cluster config");
        Assert.Contains("log.retention.ms\t259200000\tcluster\n", all, StringComparison.Ordinal);
        Assert.Contains("log.retention.bytes\t-1\tdefault\n", all, StringComparison.Ordinal);
        Assert.EndsWith(
            "\tcluster\n", await chronik.OutputAsync("cluster config --broker 1 --reset log.retention.ms"), StringComparison.Ordinal);
        Assert.EndsWith("\tdefault\n", await chronik.OutputAsync("cluster config --reset log.retention.ms"), StringComparison.Ordinal);
        Assert.Equal(
            "consumer.session.timeout.ms\t50000\tgroup\n", await chronik.OutputAsync("group config crew consumer.session.timeout.ms=50s"));
    }

    [Fact]
    public async Task The_level_the_quorum_and_the_status_are_shown_through_the_brokers_address()
    {
        Assert.Matches(@"^chronik\.level\t(\d+)\t\1\n$", await chronik.OutputAsync("cluster level"));
        Assert.Matches(@"^1\tleader\t\d+\t0\n$", await chronik.OutputAsync("cluster quorum"));
        Assert.Contains("controller 1", await chronik.OutputAsync("cluster status"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("cluster level 99", 1, "level 99: ")]
    [InlineData("cluster level --dry-run", 2, "needs the new level")]
    [InlineData("cluster unregister 1", 1, "broker 1: ")]
    [InlineData("cluster config --broker 7", 1, "broker 7 does not run")]
    [InlineData("cluster config --broker two", 2, "'two' is not the id of a broker")]
    [InlineData("cluster status --wait", 2, "--wait")]
    [InlineData("cluster --no-wait config", 2, "takes no --no-wait")]
    [InlineData("partition move orders 0", 2, "needs TOPIC PARTITION BROKERS")]
    [InlineData("partition move missing 0 1", 1, "there is no such topic")]
    [InlineData("partition move orders 0 1 --throttle fast", 2, "must be a size")]
    [InlineData("transaction describe nobody", 1, "there is no such transactional id")]
    [InlineData("transaction abort --topic orders", 2, "needs an ID")]
    [InlineData("client-metrics set fresh --interval 1m", 2, "needs --metrics")]
    [InlineData("client-metrics delete missing", 1, "there is no such subscription")]
    public async Task A_wrong_command_is_refused_with_its_cause(string command, int code, string cause)
    {
        Answer answer = await chronik.RunAsync(command);
        Assert.Contains(cause, answer.Errors, StringComparison.Ordinal);
        Assert.Equal(code, answer.Code);
    }

    [Theory]
    [InlineData("{", "line 1 is not JSON")]
    [InlineData("""{"topics":[]}""", "\"topics\" is unknown")]
    [InlineData("""{"partitions":[{"topic":"a","partition":0}]}""", "\"replicas\" is missing")]
    [InlineData("""{"partitions":[{"topic":"a","partition":"0","replicas":[1]}]}""", "takes only whole numbers")]
    [InlineData("""{"partitions":[{"topic":"a","partition":0,"replicas":[1],"log_dirs":["/b"]}]}""", "may only have \"any\"")]
    public async Task A_wrong_plan_is_refused_with_its_cause(string plan, string cause)
    {
        Answer answer = await chronik.RunAsync("partition move --plan -", new MemoryStream(Encoding.Unicode.GetBytes($"\uFEFF{plan}")));
        Assert.Contains(cause, answer.Errors, StringComparison.Ordinal);
        Assert.Equal(2, answer.Code);
    }

    [Fact]
    public async Task A_subscription_is_set_changed_and_deleted()
    {
        await chronik.OutputAsync("client-metrics set shops --metrics a. --metrics b. --match client_id=shop-.*");
        await chronik.OutputAsync("client-metrics set shops --interval 1m");
        Assert.Equal("shops\ta.,b.\t60000\tclient_id=shop-.*\n", await chronik.OutputAsync("client-metrics list"));
        await chronik.OutputAsync("client-metrics delete shops");
        Assert.Equal("[]\n", await chronik.OutputAsync("client-metrics list --json"));
    }

    [Fact]
    public async Task People_and_JSON_get_the_lag_of_groups_and_scripts_keep_their_columns()
    {
        await chronik.OutputAsync("topic create lagging -p 1");
        await chronik.OutputAsync("produce lagging", "a\nb\nc");
        await chronik.OutputAsync("consume lagging -g slow -n 1");
        Assert.Equal("slow\tEmpty\n", await chronik.OutputAsync("group list"));
        Assert.Matches("slow +Empty +2\n", await chronik.OutputAsync("group list", isPerson: true));
        Assert.Equal("""[{"group":"slow","state":"Empty","lag":2}]""" + "\n", await chronik.OutputAsync("group list --json"));
    }

    [Fact]
    public async Task An_open_transaction_is_listed_and_aborted_only_as_a_whole()
    {
        await chronik.OutputAsync("topic create paid -p 1");
        ProducerConfig config = new() { BootstrapServers = chronik.Broker.BootstrapServers, TransactionalId = "till", RetryBackoffMs = 10 };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build();
        producer.InitTransactions(Eventually.Timeout);
        producer.BeginTransaction();
        await producer.ProduceAsync("paid", new Message<Null, string> { Value = "open" });
        await chronik.OutputAsync("produce paid", "later");

        string listed = await chronik.OutputAsync("transaction list");
        Assert.Matches(@"^till\tOngoing\t\d+\t\d+\tpaid\n$", listed);
        Assert.EndsWith("\tpaid-0\n", await chronik.OutputAsync("transaction describe till"), StringComparison.Ordinal);
        Assert.Empty(await chronik.OutputAsync("transaction list --hanging"));
        Answer refused = await chronik.RunAsync($"transaction abort -t paid -p 0 --producer-id {listed.Split('\t')[3]}");
        Assert.Contains("there is no hanging transaction", refused.Errors, StringComparison.Ordinal);

        await chronik.OutputAsync("transaction abort till");
        Assert.Empty(await chronik.OutputAsync("transaction list"));
        Assert.Equal("later\n", await chronik.OutputAsync("consume paid"));
    }
}
