using Chronik.Cli.Tests;
using Chronik.Testing;

namespace Chronik.Keys.Tests;

public sealed class KeyTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    private static readonly (string, string) Versions = ("key.index", "versions");

    [Fact]
    public async Task An_index_that_is_added_later_finds_a_long_history_in_compressed_batches()
    {
        await chronik.Broker.CreateTopicAsync("prices", 3);
        IEnumerable<int> prices = Enumerable.Range(1, 5_000);
        await chronik.OutputAsync("produce prices -K : -z lz4", string.Concat(prices.Select(price => $"tea:{price}\nk{price}:x\n")));
        await chronik.RefusedAsync("get prices tea", "key.index=on");

        await chronik.OutputAsync("topic config prices key.index=on");
        Assert.Equal("5000\n", await chronik.OutputAsync("get prices tea"));
        Assert.Equal(string.Concat(prices.Select(price => $"{price}\n")), await chronik.OutputAsync("get prices tea --history"));
        await chronik.RefusedAsync("get prices rye", "no record has the key rye");
        await chronik.RefusedAsync("topic config prices key.index=versions", "when a topic is created");
    }

    [Fact]
    public async Task A_batch_is_accepted_whole_and_once_as_the_next_versions()
    {
        await chronik.Broker.CreateTopicAsync("accounts", 1, Versions);
        chronik.Broker.DropNextAnswer("Produce");
        await chronik.OutputAsync("produce accounts -k a -H chronik.version=1", "opened");
        await chronik.RefusedAsync("produce accounts -K : -H chronik.version=1", "record 1 .* at version 1", "b:opened\na:again\n");
        await chronik.RefusedAsync("produce accounts -k a -H chronik.version=3", "version 3 is not the next");
        await chronik.RefusedAsync("produce accounts -k a -H chronik.version=2", "record 1 ", "paid\npaid twice\n");
        await chronik.OutputAsync("produce accounts -K : -H chronik.version=2", "a:paid");
        Assert.Equal("opened\npaid\n", await chronik.OutputAsync("consume accounts"));
        Assert.Equal("paid\n", await chronik.OutputAsync("get accounts a --from-version 2"));

        await chronik.OutputAsync("produce accounts --json -H chronik.version=3", """{"key":"a","value":null}""");
        await chronik.RefusedAsync("get accounts a", "is deleted");
        await chronik.OutputAsync("produce accounts -K : -H chronik.version=1", "a:opened\nb:opened");
    }

    [Fact]
    public async Task What_cannot_be_judged_is_refused_with_its_cause()
    {
        await chronik.Broker.CreateTopicAsync("strict", 2, Versions, ("cleanup.policy", "compact"));
        foreach (string version in (string[])["0", "-1", "1.0", "one", "", "9223372036854775808", "1 -H chronik.version=1"])
            await chronik.RefusedAsync($"produce strict -k a -H chronik.version={version}", "must appear once, with a decimal number");
        await chronik.RefusedAsync("produce strict -H chronik.version=1", "does not accept .* key");
        await chronik.RefusedAsync("produce strict -k a", "needs the header chronik.version");
        await chronik.RefusedAsync("produce strict -k abc -p 0 -H chronik.version=1", "belongs in partition 1");
        await chronik.RefusedAsync("topic config strict cleanup.policy=delete", "keeps its cleanup.policy");
        Assert.Equal("", await chronik.OutputAsync("consume strict"));
    }

    [Fact]
    public async Task At_the_limit_of_memory_new_keys_are_refused_and_known_keys_go_on()
    {
        await using ChronikBroker small =
            await ChronikBroker.StartAsync(options => options.Settings["chronik.limits.key-index-memory"] = "10000");
        await small.CreateTopicAsync("many", 1, Versions);
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            for (int key = 0; key < 1_000; key++) await small.ProduceAsync("many", $"k{key}", "first");
        });
        Assert.Contains("of 10000 bytes (chronik.limits.key-index-memory)", refusal.Message, StringComparison.Ordinal);
        await small.ProduceAsync("many", "k0", "second");
        Assert.Equal("second\n", await chronik.OutputAsync($"get many k0 -b {small.BootstrapServers}"));
    }
}
