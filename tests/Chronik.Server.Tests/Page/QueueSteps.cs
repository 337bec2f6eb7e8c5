using System.Text;
using System.Text.RegularExpressions;
using Chronik.Cli;
using Chronik.Client;
using Chronik.Protocol.Messages;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Page;

/// <summary>Makes waiting records and dead letters, for tests with and without a browser.</summary>
public abstract class QueueSteps(ConsoleBroker broker)
{
    protected const string Consent = "errors.deadletterqueue.group.enable";

    protected ConsoleBroker Broker => broker;

    protected async Task ScheduleAsync(string name)
    {
        await Broker.CreateAsync(name, 2);
        Assert.StartsWith("0 ", await RunAsync($"topic create {name}-later -p 2 -c schedule.target={name}"));
        Assert.Equal("0 |", await RunAsync($"produce {name}-later -p 0 --deliver-at 2h -k a\tb", "second"));
        Assert.Equal("0 |", await RunAsync($"produce {name}-later -p 1 --deliver-at 1h -H chronik.schedule.id=soon", "first"));
    }

    /// <summary>A topic with one record in partition 1, a group of the same name, and a topic for its letters.</summary>
    protected async Task PrepareAsync(string name, bool copies)
    {
        await Broker.CreateAsync(name, 2);
        await Broker.CreateAsync($"dlq.{name}", 1, (Consent, "true"));
        Assert.StartsWith("0 ", await RunAsync(
            $"group config {name} share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.{name} "
            + $"errors.deadletterqueue.copy.record.enable={(copies ? "true" : "false")}"));
        await RunAsync($"produce {name} -p 1 -k key -H trace=7", "broken");
    }

    protected async Task RejectAsync(string name)
    {
        const string Member = "AAAAAAAAAAAAAAAAAAAAAg";
        const sbyte Reject = 3;
        ShareGroupHeartbeatRequest join = new() { GroupId = name, MemberId = Member, SubscribedTopicNames = [name] };
        using KafkaCluster kafka = ConsoleBroker.Connect(Broker.Host);
        ClientConnection leader = await kafka.AnyBrokerAsync();
        ShareFetchRequest.FetchPartition partition = new() { PartitionIndex = 1 };
        ShareFetchRequest fetch = new() { GroupId = name, MemberId = Member, MaxRecords = 1, BatchSize = 1 };
        fetch.Topics.Add(new() { TopicId = Broker.Host.Node!.Metadata.Topics[name].Id.Value, Partitions = [partition] });
        await Eventually.TrueAsync(async () =>
        {
            join.MemberEpoch = (await Broker.AskAsync(name, join, 1, answer => answer.ErrorCode)).MemberEpoch;
            ShareFetchResponse fetched = await leader.AskAsync(fetch, 1);
            fetch.ShareSessionEpoch++;
            return fetched.Responses is [{ Partitions: [{ AcquiredRecords.Count: 1 }] }];
        });
        partition.AcknowledgementBatches.Add(new() { AcknowledgeTypes = [Reject] });
        Assert.Equal(0, (await leader.AskAsync(fetch, 1)).ErrorCode);
    }

    protected Task UntilAsync(string words, string pattern) =>
        Eventually.TrueAsync(async () => Regex.IsMatch(await RunAsync(words), pattern));

    /// <summary>Returns the exit code, the output, a bar and the errors.</summary>
    protected async Task<string> RunAsync(string words, string input = "")
    {
        MemoryStream output = new();
        StringWriter errors = new();
        using Terminal terminal = new(new MemoryStream(Encoding.UTF8.GetBytes(input)), output, errors);
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        int code = await CommandTree.RunAsync([.. words.Split(' '), "-b", $"{Broker.Host.KafkaEndpoints[0]}"], terminal, timeout.Token);
        return $"{code} {Encoding.UTF8.GetString(output.ToArray())}|{errors}";
    }
}
