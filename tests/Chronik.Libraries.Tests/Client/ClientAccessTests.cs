using System.Text.RegularExpressions;
using Chronik.Cli.Tests;

namespace Chronik.Client.Tests;

[Collection(SecuredBroker.Name)]
public sealed class ClientAccessTests(SecuredFixture broker)
{
    [Fact]
    public async Task The_commands_in_the_error_let_a_queue_begin_that_may_read_its_settings()
    {
        string name = "courier";
        await using ChronikClient client = await ConnectAsync(name);
        await broker.OutputAsync($"acl allow {name} --producer --consumer --topic {name} --group {name}");
        await broker.OutputAsync($"acl allow {name} --operation DescribeConfigs --group {name}");
        await client.SendAsync(name, "early");
        using CancellationTokenSource stop = new(Eventually.Timeout);
        string? done = null;
        await RunCommandsInAsync(await Assert.ThrowsAsync<ChronikException>(ProcessAsync), name);
        await ProcessAsync();
        Assert.Equal("early", done);

        Task ProcessAsync() => client.ProcessAsync<string>(name, name, (job, _) =>
        {
            done = job.Value;
            return stop.CancelAsync();
        }, cancellationToken: stop.Token);
    }

    [Fact]
    public async Task The_command_in_the_error_is_all_that_a_broadcast_needs()
    {
        await using ChronikClient client = await ConnectAsync("listener");
        await broker.OutputAsync("topic create news");
        await broker.OutputAsync("produce news", "early");
        using CancellationTokenSource stop = new(Eventually.Timeout);
        string? done = null;
        await RunCommandsInAsync(await Assert.ThrowsAsync<ChronikException>(ProcessAsync), "listener");
        await ProcessAsync();
        Assert.Equal("early", done);

        Task ProcessAsync() => client.ProcessBroadcastAsync<string>("news", (job, _) =>
        {
            done = job.Value;
            return stop.CancelAsync();
        }, cancellationToken: stop.Token);
    }

    [Fact]
    public async Task A_send_waits_for_a_topic_that_the_broker_has_not_created_yet()
    {
        await using ChronikClient client = await ConnectAsync("waiter");
        await broker.OutputAsync("acl allow waiter --operation Write --topic awaited");
        Task<RecordPosition> waiting = client.SendAsync("awaited", "x");
        await using ChronikClient hasty = new($"{broker.BootstrapServers};User=waiter;Password={Login.Password};Timeout=00:00:01");
        Assert.True((await Assert.ThrowsAsync<ChronikException>(() => hasty.SendAsync("awaited", "x"))).IsTransient);
        await broker.OutputAsync("topic create awaited");
        Assert.Equal(0, (await waiting).Offset);
    }

    [Fact]
    public async Task A_writer_that_may_not_read_learns_of_a_conflict_but_not_the_version()
    {
        await using ChronikClient client = await ConnectAsync("scribe");
        await broker.OutputAsync("topic create scrolls -c key.index=versions");
        await broker.OutputAsync("acl allow scribe --producer --topic scrolls");
        await RunCommandsInAsync(await Assert.ThrowsAsync<ChronikException>(() => client.PutAsync("scrolls", "k", "x", 0)), "scribe");
        await client.PutAsync("scrolls", "k", "x", 0);
        Assert.Null((await Assert.ThrowsAsync<VersionConflictException>(() => client.PutAsync("scrolls", "k", "x", 0))).ActualVersion);
        Assert.False((await Assert.ThrowsAsync<ChronikException>(() => client.GetAsync<string>("scrolls", "k"))).IsTransient);
    }

    private async Task<ChronikClient> ConnectAsync(string user) =>
        new($"{broker.BootstrapServers};User={user};Password={(await broker.CreateUserAsync(user)).Secret}");

    private async Task RunCommandsInAsync(Exception error, string user)
    {
        foreach (Match command in Regex.Matches(error.Message, "chronik ([^`\r\n]+)"))
            await broker.OutputAsync(command.Groups[1].Value.Replace("USER", user));
    }
}
