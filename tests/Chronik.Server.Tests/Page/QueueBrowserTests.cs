using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Chronik.Cli;
using Chronik.Clients;
using Chronik.Protocol.Messages;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Page;

/// <summary>Waiting records and dead letters, in the commands and in the console.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class QueueBrowserTests(ConsoleBroker broker)
{
    private const string Consent = "errors.deadletterqueue.group.enable";

    [Fact]
    public async Task Waiting_records_are_listed_by_time_and_cancelled()
    {
        await ScheduleAsync("mail");
        await UntilAsync("schedule list mail-later", @"^0 \S+\t1\t0\tsoon\t-\n\S+\t0\t0\t-\ta b\n\|$");
        Assert.Contains("1 of 2 waiting records", await RunAsync("schedule list mail-later -n 1"));
        Assert.StartsWith("0 ", await RunAsync("schedule cancel mail-later --id soon"));
        await UntilAsync("schedule list mail-later", @"^0 \S+\t0\t0\t-\ta b\n\|$");
        Assert.StartsWith("0 ", await RunAsync("schedule cancel mail-later -p 0 -o 0"));
        await UntilAsync("schedule list mail-later --json", "\"total\":0");

        Assert.Matches("^1 .*no offset 9", await RunAsync("schedule cancel mail-later -p 0 -o 9"));
        Assert.Matches("^1 .*no partition 7", await RunAsync("schedule cancel mail-later -p 7 -o 0"));
        Assert.Matches("^1 .*no schedule.target", await RunAsync("schedule cancel mail --id soon"));
        Assert.Matches("^1 .*no schedule.target", await RunAsync("produce mail --deliver-at 10m", "x"));
        Assert.Matches("^2 .*from now", await RunAsync("produce mail-later --deliver-at 10", "x"));
        Assert.Equal("0 |", await RunAsync("consume mail"));
    }

    [Theory]
    [InlineData("copied", true)]
    [InlineData("uncopied", false)]
    public async Task A_letter_is_sent_back_as_the_original_record(string name, bool copies)
    {
        await PrepareAsync(name, copies);
        await RejectAsync(name);
        await UntilAsync($"dead-letter list dlq.{name}", $"\t0\t0\t{name}-1@0\t{name}\t1\tOffset rejected");
        string original = (await RunAsync($"consume {name} -p 1 -K : --headers"))[2..^1];
        Assert.StartsWith("2 ", await RunAsync($"dead-letter resend dlq.{name}"));
        Assert.StartsWith("0 Would send 1 record", await RunAsync($"dead-letter resend dlq.{name} --all --dry-run"));
        await RunAsync($"produce dlq.{name}", "no letter");
        Assert.Matches("(?s)^1 Sent 1 record.*0@1 .*no origin", await RunAsync($"dead-letter resend dlq.{name} --all"));
        Assert.Equal($"0 {original}{original}|", await RunAsync($"consume {name} -p 1 -K : --headers"));

        await RunAsync($"topic empty {name}");
        Assert.Matches(copies ? "^0 Sent 1 record" : "^1 .*no copy", await RunAsync($"dead-letter resend dlq.{name} -p 0 -o 0 --again"));
        string missing = $"topics/dlq.{name}/dead-letters/0/9/resend";
        Assert.Contains("no such dead letter", await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", missing, new { }));
    }

    [Fact]
    public async Task A_group_says_why_its_letters_cannot_be_written()
    {
        await PrepareAsync("barred", copies: false);
        Assert.StartsWith("0 ", await RunAsync($"topic config dlq.barred {Consent}=false"));
        await RejectAsync("barred");
        const string Cause = $"1 dead letter for barred cannot be written: .*{Consent}";
        await UntilAsync("group describe barred", Cause);
        Assert.Matches(Cause, (await broker.Api.GetAsync("groups/barred")).GetProperty("findings")[0].Text("text"));
    }

    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task The_console_cancels_and_sends_back()
    {
        await ScheduleAsync("calls");
        await PrepareAsync("parcels", copies: true);
        await RejectAsync("parcels");
        await using Tab tab = await broker.Browser.OpenAsync(broker.Host.HttpAddress, "#/topics/calls-later");
        await tab.ClickAsync("Waiting");
        await tab.ShowsAsync("2 records to deliver", "soon");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ClickAsync("Cancel 1@0");
        await tab.ClickAsync("Do not deliver");
        await tab.ShowsAsync("1 record to deliver");

        await tab.GoAsync("#/topics/dlq.parcels");
        await tab.ClickAsync("Dead letters");
        await tab.ShowsAsync("parcels-1@0", "Offset rejected", "broken");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ClickAsync("Send back 0@0");
        await tab.ShowsAsync("Send 1 record back to parcels", "Every group");
        await tab.ClickAsync("Send");
        await tab.ShowsAsync("Sent back");
        Assert.Equal("0 broken\nbroken\n|", await RunAsync("consume parcels"));
    }

    private async Task ScheduleAsync(string name)
    {
        await broker.CreateAsync(name, 2);
        Assert.StartsWith("0 ", await RunAsync($"topic create {name}-later -p 2 -c schedule.target={name}"));
        Assert.Equal("0 |", await RunAsync($"produce {name}-later -p 0 --deliver-at 2h -k a\tb", "second"));
        Assert.Equal("0 |", await RunAsync($"produce {name}-later -p 1 --deliver-at 1h -H chronik.schedule.id=soon", "first"));
    }

    /// <summary>A topic with one record in partition 1, a group of the same name, and a topic for its letters.</summary>
    private async Task PrepareAsync(string name, bool copies)
    {
        await broker.CreateAsync(name, 2);
        await broker.CreateAsync($"dlq.{name}", 1, (Consent, "true"));
        Assert.StartsWith("0 ", await RunAsync(
            $"group config {name} share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.{name} "
            + $"errors.deadletterqueue.copy.record.enable={(copies ? "true" : "false")}"));
        await RunAsync($"produce {name} -p 1 -k key -H trace=7", "broken");
    }

    private async Task RejectAsync(string name)
    {
        const string Member = "AAAAAAAAAAAAAAAAAAAAAg";
        const sbyte Reject = 3;
        ShareGroupHeartbeatRequest join = new() { GroupId = name, MemberId = Member, SubscribedTopicNames = [name] };
        using KafkaCluster kafka = ConsoleBroker.Connect(broker.Host);
        ClientConnection leader = await kafka.AnyAsync();
        ShareFetchRequest.FetchPartition partition = new() { PartitionIndex = 1 };
        ShareFetchRequest fetch = new() { GroupId = name, MemberId = Member, MaxRecords = 1, BatchSize = 1 };
        fetch.Topics.Add(new() { TopicId = broker.Host.Node!.Metadata.Topics[name].Id.Value, Partitions = [partition] });
        await Eventually.TrueAsync(async () =>
        {
            join.MemberEpoch = (await broker.AskAsync(name, join, 1, answer => answer.ErrorCode)).MemberEpoch;
            ShareFetchResponse fetched = await leader.AskAsync(fetch, 1);
            fetch.ShareSessionEpoch++;
            return fetched.Responses is [{ Partitions: [{ AcquiredRecords.Count: 1 }] }];
        });
        partition.AcknowledgementBatches.Add(new() { AcknowledgeTypes = [Reject] });
        Assert.Equal(0, (await leader.AskAsync(fetch, 1)).ErrorCode);
    }

    private Task UntilAsync(string words, string pattern) =>
        Eventually.TrueAsync(async () => Regex.IsMatch(await RunAsync(words), pattern));

    /// <summary>Returns the exit code, the output, a bar and the errors.</summary>
    private async Task<string> RunAsync(string words, string input = "")
    {
        MemoryStream output = new();
        StringWriter errors = new();
        using Terminal terminal = new(new MemoryStream(Encoding.UTF8.GetBytes(input)), output, errors);
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        int code = await CommandTree.RunAsync([.. words.Split(' '), "-b", $"{broker.Host.KafkaEndpoints[0]}"], terminal, timeout.Token);
        return $"{code} {Encoding.UTF8.GetString(output.ToArray())}|{errors}";
    }
}
