using System.Net;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Page;

/// <summary>Waiting records and dead letters, in the commands and in the console's API.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class QueueTests(ConsoleBroker broker) : QueueSteps(broker)
{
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
        Assert.Matches("(?s)^1 Sent 1 record.*0@1 .*no origin", await RunAsync($"dead-letter resend dlq.{name} --all --all-groups"));
        Assert.Equal($"0 {original}{original}|", await RunAsync($"consume {name} -p 1 -K : --headers"));

        await RunAsync($"topic empty {name}");
        Assert.Matches(copies ? "^0 Sent 1 record" : "^1 .*no copy", await RunAsync($"dead-letter resend dlq.{name} -p 0 -o 0 --again"));
        string missing = $"topics/dlq.{name}/dead-letters/0/9/resend";
        Assert.Contains("no such dead letter", await Broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", missing, new { }));
    }

    [Fact]
    public async Task The_api_sends_a_letter_back_only_for_its_group_unless_the_caller_must_choose()
    {
        await PrepareAsync("solo", copies: true);
        await RejectAsync("solo");
        await UntilAsync("dead-letter list dlq.solo", "Offset rejected");
        const string Path = "topics/dlq.solo/dead-letters/resend";
        await Broker.Api.CallAsync("POST", Path, new { });
        await Broker.CommitAsync("duo", "solo", 0);
        Assert.Contains("now: duo.", await Broker.Api.RefusedAsync(HttpStatusCode.Conflict, "POST", $"{Path}?again=true", new { }));
        foreach (string choice in (string[])["only-failed-group", "all-groups"])
        {
            string path = $"{Path}?again=true&{choice}=true";
            Assert.Contains($"--{choice}", (await Broker.Api.CallAsync("POST", path, new { })).Text("command"));
        }

        const string ForSolo = "trace=7,chronik.resent.for=solo:solo";
        Assert.Equal($"0 trace=7;{ForSolo};{ForSolo};trace=7;|", await RunAsync("consume solo --format %h;"));
    }

    [Fact]
    public async Task A_group_says_why_its_letters_cannot_be_written()
    {
        await PrepareAsync("barred", copies: false);
        Assert.StartsWith("0 ", await RunAsync($"topic config dlq.barred {Consent}=false"));
        await RejectAsync("barred");
        const string Cause = $"1 dead letter for barred cannot be written: .*{Consent}";
        await UntilAsync("group describe barred", Cause);
        Assert.Matches(Cause, (await Broker.Api.GetAsync("groups/barred")).GetProperty("findings")[0].Text("text"));
    }
}
