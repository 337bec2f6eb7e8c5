using Chronik.Cli.Tests;
using Chronik.Protocol.Messages;

namespace Chronik.Schedules.Tests;

[Collection(SecuredBroker.Name)]
public sealed class LetterAccessTests(SecuredFixture broker)
{
    private const string Consent = "-c errors.deadletterqueue.group.enable=true";
    private const string Topic = "errors.deadletterqueue.topic.name";
    private const string Copies = "errors.deadletterqueue.copy.record.enable";

    [Fact]
    public async Task Letters_need_Write_on_their_topic_and_the_refusal_hides_whether_it_exists()
    {
        const string Naming = $"group config fir.g {Topic}=dlq.foreign";
        Login fir = await broker.CreateTeamAsync("fir");
        Answer missing = await broker.RunAsync(Naming, login: fir);
        Assert.Contains("Write on the topic dlq.foreign", missing.Errors);
        await broker.OutputAsync($"topic create dlq.foreign dlq.fir {Consent}");
        Assert.Equal(missing, await broker.RunAsync(Naming, login: fir));
        AlterConfigsRequest old = new() { Resources = [new() { ResourceType = 32, ResourceName = "fir.g" }] };
        old.Resources[0].Configs.Add(new() { Name = Topic, Value = " dlq.foreign" });
        await broker.UseAsync(fir, async kafka => Assert.Equal(29, (await kafka.AskAnyAsync(old, 1)).Responses[0].ErrorCode));

        await broker.OutputAsync(Naming);
        await broker.FailsAsync("group config fir.g errors.deadletterqueue.copy.record.enable=TRUE", 1, "Write on the topic", login: fir);
        Assert.Contains("dlq.foreign", (await broker.RunAsync("acl check fir --operation AlterConfigs --group fir.g")).Errors);
        await broker.OutputAsync("group config fir.g share.retry.backoff.ms=5", login: fir);

        // The editor of a list would become the author of the other items, too.
        IncrementalAlterConfigsRequest append = new() { Resources = [new() { ResourceType = 32, ResourceName = "fir.g" }] };
        append.Resources[0].Configs.Add(new() { Name = Topic, ConfigOperation = 2, Value = "dlq.fir" });
        await broker.UseAsync(fir, async kafka => Assert.Equal(29, (await kafka.AskAnyAsync(append, 1)).Responses[0].ErrorCode));
        await broker.FailsAsync($"group config fir.g {Topic}=dlq.fir,dlq.foreign", 1, "Write on the topic dlq.foreign", login: fir);
        await broker.OutputAsync($"group config fir.g {Topic}=dlq.fir", login: fir);
    }

    [Fact]
    public async Task Copies_need_Read_on_the_group_in_whichever_order_they_are_set()
    {
        Login box = await broker.CreateTeamAsync("box");
        await broker.OutputAsync("acl allow box --operation AlterConfigs --group tuned-1 --group tuned-2");
        await broker.OutputAsync($"group config tuned-1 {Topic}=dlq.box", login: box);
        await broker.FailsAsync($"group config tuned-1 {Copies}=true", 1, "Read on the group", login: box);
        await broker.OutputAsync($"group config tuned-2 {Copies}=true", login: box);
        await broker.FailsAsync($"group config tuned-2 {Topic}=dlq.box", 1, "Read on the group", login: box);
    }

    [Theory]
    [InlineData("teak", false)]
    [InlineData("palm", true)]
    public async Task A_letter_has_a_copy_only_while_the_author_of_the_setting_may_read_the_record(string team, bool replacesAll)
    {
        Login author = await broker.CreateTeamAsync(team);
        await broker.OutputAsync($"topic create dlq.{team} pay-{team} -p 1 {Consent}");
        AlterConfigsRequest all = new() { Resources = [new() { ResourceType = 32, ResourceName = $"{team}.g" }] };
        all.Resources[0].Configs.AddRange(new() { Name = Topic, Value = $"dlq.{team}" }, new() { Name = Copies, Value = "true" });
        if (replacesAll) await broker.UseAsync(author, kafka => kafka.AskAnyAsync(all, 1));
        else await broker.OutputAsync($"group config {team}.g {Topic}=dlq.{team} {Copies}=true", login: author);
        IncrementalAlterConfigsRequest unsign = new() { Resources = [new() { ResourceType = 32, ResourceName = $"{team}.g" }] };
        unsign.Resources[0].Configs.Add(new() { Name = "chronik.letters.author", ConfigOperation = 1 });
        await broker.UseAsync(author, kafka => kafka.AskAnyAsync(unsign, 1));
        unsign.Resources[0].Configs[0] = new() { Name = Topic, ConfigOperation = 2, Value = "" };
        await broker.UseAsync(author, kafka => kafka.AskAnyAsync(unsign, 1));
        await broker.OutputAsync($"group config {team}.g share.auto.offset.reset=earliest");

        string letters = await RejectAsync("secret", count: 1);
        Assert.Contains("may not read this topic", letters);
        Assert.DoesNotContain("secret", letters);
        await broker.OutputAsync($"acl allow {team} --operation Read --topic pay-{team}");
        Assert.Contains("shared", await RejectAsync("shared", count: 2));

        async Task<string> RejectAsync(string value, int count)
        {
            await broker.OutputAsync($"produce pay-{team}", value);
            await broker.OutputAsync($"consume pay-{team} --share-group {team}.g -n 1 --reject");
            return await broker.OutputAsync($"consume dlq.{team} -o 0 --follow -n {count} --json");
        }
    }

    [Fact]
    public async Task A_deleted_topic_for_letters_is_not_free_for_a_stranger_to_the_group()
    {
        Login yew = await broker.CreateTeamAsync("yew");
        await broker.OutputAsync($"topic create dlq.yew {Consent}");
        await broker.OutputAsync($"group config ownerless {Topic}=dlq.yew");
        await broker.OutputAsync("topic delete dlq.yew");
        await broker.FailsAsync("topic create dlq.yew", 1, "a group still sends", login: yew);
        Assert.Contains("the group ownerless", (await broker.RunAsync("acl check yew --operation Create --topic dlq.yew")).Output);
        await broker.OutputAsync("acl allow yew --operation Read --group ownerless");
        await broker.OutputAsync("topic create dlq.yew", login: yew);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Letters_whose_records_do_not_fit_into_memory_together_are_sent_back_in_order()
    {
        await broker.OutputAsync($"topic create dlq.large large -p 1 {Consent}");
        string values = string.Concat("abcdefghij".Select(letter => $"{new string(letter, 900_000)}\n"));
        await broker.OutputAsync("produce large", values);
        for (int offset = 0; offset < 10; offset++)
            await broker.OutputAsync(
                string.Join(" -H __dlq.errors.", "produce dlq.large", "topic=large", "partition=0", $"offset={offset}", "copied=false"),
                "-");
        await broker.OutputAsync("dead-letter resend dlq.large --all --trust large");
        Assert.Equal(values + values, await broker.OutputAsync("consume large"));
    }

    [Fact]
    public async Task Only_a_letter_that_the_cluster_confirms_is_sent_back()
    {
        Login ivy = await broker.CreateTeamAsync("ivy");
        await broker.OutputAsync($"topic create dlq.ivy wages -p 1 {Consent}");
        await broker.OutputAsync("produce wages", "pay\n");
        await WriteLetterAsync("more", offset: 7, "true");
        await WriteLetterAsync("more", offset: 0, "true");
        await WriteLetterAsync("none", offset: 0, "false");
        await WriteLetterAsync("pay", offset: 0, "true");

        await RefusedAsync("no record wages-0@7");
        await RefusedAsync("its copy differs");
        await RefusedAsync("does not put its letters into dlq.ivy");
        await broker.OutputAsync($"group config ivy.g {Topic}=dlq.ivy");
        await CommitAsync("dlq.ivy");
        await RefusedAsync("does not read wages-0");
        await CommitAsync("wages");
        await RefusedAsync("User:ivy may write to dlq.ivy");
        Assert.Equal("pay\n", await broker.OutputAsync("consume wages"));

        await broker.OutputAsync("acl allow ivy --operation Read --topic wages");
        await RefusedAsync("--trust wages");
        await broker.OutputAsync("dead-letter resend dlq.ivy -p 0 -o 0 --trust wages");
        Assert.Equal("pay\npay\nmore\n", await broker.OutputAsync("consume wages"));

        Task RefusedAsync(string reason) => broker.FailsAsync("dead-letter resend dlq.ivy --all --trust other", 1, reason);

        Task WriteLetterAsync(string value, int offset, string copied) => broker.OutputAsync(
            string.Join(
                " -H __dlq.errors.", "produce dlq.ivy", "topic=wages", "partition=0", $"offset={offset}", "group=ivy.g",
                $"copied={copied}"),
            value, ivy);

        Task CommitAsync(string topic) => broker.OutputAsync($"group reset ivy.g --topic {topic} --to end --execute");
    }
}
