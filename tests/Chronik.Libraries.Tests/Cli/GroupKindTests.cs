namespace Chronik.Cli.Tests;

/// <summary>No command guesses the kind of a group that does not exist yet.</summary>
public sealed class GroupKindTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_group_with_share_settings_begins_as_a_queue()
    {
        await CreateTopicAsync("mails");
        await chronik.OutputAsync("group config mailers share.retry.backoff.ms=1000");
        const string Cure = "settings of a share group.*chronik group config mailers --reset share.retry.backoff.ms";
        await chronik.RefusedAsync("consume mails --group mailers", Cure);
        await chronik.RefusedAsync("group reset mailers -t mails --to 1 --kind consumer --execute", Cure);

        await chronik.OutputAsync("group reset mailers -t mails --to 1 --execute");
        Assert.Equal("two\n", await chronik.OutputAsync("consume mails --share-group mailers -n 1"));
        await chronik.RefusedAsync("consume mails --group mailers", "mailers is a share group");
    }

    [Fact]
    public async Task A_new_group_without_settings_needs_its_kind()
    {
        await CreateTopicAsync("bills");
        const string Reset = "group reset payers --to 1 -t bills -p 0";
        await chronik.RefusedAsync($"{Reset} --execute", $"`chronik {Reset} --kind consumer --execute`.*{Reset} --kind share --execute");
        Assert.DoesNotContain("payers", await chronik.OutputAsync("group list"), StringComparison.Ordinal);

        await chronik.OutputAsync($"{Reset} --kind consumer --execute");
        Assert.Equal("bills\t0\t1\t2\t1\t-\n", await chronik.OutputAsync("group describe payers"));
        foreach (string asQueue in (string[])[$"{Reset} --kind share --execute", "consume bills --share-group payers -n 1"])
            await chronik.RefusedAsync(asQueue, "drop its offsets: chronik group delete payers");
    }

    [Fact]
    public async Task A_group_with_only_settings_is_shown_until_they_are_removed()
    {
        await chronik.OutputAsync("group config planned share.delivery.count.limit=3");
        Assert.Contains("planned\tConfigured\n", await chronik.OutputAsync("group list"), StringComparison.Ordinal);
        Assert.Matches("\"kind\":\"share\".*\"state\":\"Configured\"", await chronik.OutputAsync("group describe planned --json"));

        const string Removal = "group config planned --reset share.delivery.count.limit";
        Answer deleted = await chronik.RunAsync("group delete planned");
        Assert.Equal((0, $"chronik: planned keeps its settings. To remove them: chronik {Removal}\n"), (deleted.Code, deleted.Errors));
        await chronik.OutputAsync(Removal);
        Assert.DoesNotContain("planned", await chronik.OutputAsync("group list"), StringComparison.Ordinal);
        await chronik.RefusedAsync("group delete planned", "there is no such group");
    }

    private async Task CreateTopicAsync(string name)
    {
        await chronik.OutputAsync($"topic create {name} -p 1");
        await chronik.OutputAsync($"produce {name}", "one\ntwo\n");
    }
}
