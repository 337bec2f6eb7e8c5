using System.Buffers.Binary;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Client.Tests;
using Chronik.Model;
using Chronik.Protocol;
using static Chronik.Cli.Tests.ImportFixture;

namespace Chronik.Cli.Tests;

/// <summary>How often an import lists groups, and what it does if this cluster does not tell their positions.</summary>
public sealed class ImportGroupListingTests(ImportFixture import) : IClassFixture<ImportFixture>
{
    private const long RareOffset = 0x0102_0304_0506; // A test finds these bytes in an answer.

    private readonly List<string> _notes = [];

    private string Target => import.Target.Broker.BootstrapServers;

    [Fact]
    public async Task A_restart_lists_the_groups_once_before_its_comparison_and_once_after_it()
    {
        await PlantAsync("counted");
        OlderDialer dialer = new(Target, newest: []);

        await RunAsync(dialer, clusters => RestartAsync(clusters, "counted"));

        Assert.Equal(2, dialer.Sent.Count(one => one.Api == ApiKey.ListGroups));
    }

    [Fact]
    public async Task A_share_groups_partition_without_a_leader_is_named_and_prevents_a_restart()
    {
        await PlantAsync("jobs");
        await ApplyAsync(import.Target, new GroupReset("workers", IsShared: true, [new("jobs", Partition: 0, From: null, RareOffset)]));

        await RunAsync(new EditingDialer(Target, (_, answer) => RemoveLeader(answer)), async clusters =>
        {
            Assert.Null((await GroupsHere.ReadAsync(clusters, ["jobs"], _notes.Add)).AllPositions);
            ClientException refusal = await Assert.ThrowsAsync<ClientException>(() => RestartAsync(clusters, "jobs"));
            Assert.Matches("workers: a partition has no leader", refusal.Message);
        });

        Assert.Matches("not shown, and not checked: workers", Assert.Single(_notes));
        Assert.Single(await import.Target.Broker.ReadAsync("jobs"));
    }

    [Fact]
    public async Task A_failing_list_of_groups_prevents_a_restart_and_is_a_note_of_a_finish()
    {
        await PlantAsync("unlisted");
        await CommitAsync(import.Target, "rare-group", "unlisted", 1);

        await RunAsync(new EditingDialer(Target, (_, answer) => RefuseListWith(answer, "rare-group"u8)), async clusters =>
        {
            Assert.Null((await GroupsHere.ReadAsync(clusters, ["unlisted"], _ => { })).AllPositions);
            ClientException refusal = await Assert.ThrowsAsync<ClientException>(() => RestartAsync(clusters, "unlisted"));
            Assert.Matches("^groups: ", refusal.Message);
            await new ImportFinish(clusters, TimeSpan.Zero, verify: null, _notes.Add).RunAsync(["unlisted"]);
        });

        Assert.Matches("(?s)groups here are not checked: groups: .*no group is moved", string.Join('\n', _notes));
        Assert.StartsWith("unlisted\tfinished", await import.OutputAsync("status unlisted"), StringComparison.Ordinal);
    }

    /// <summary>In the offsets of a share group, the error follows the start offset, the leader epoch and the lag.</summary>
    private static void RemoveLeader(Span<byte> answer)
    {
        const int ErrorAfter = sizeof(long) + sizeof(int) + sizeof(long);
        byte[] offset = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(offset, RareOffset);
        if (answer.IndexOf(offset) is >= 0 and int at)
            BinaryPrimitives.WriteInt16BigEndian(answer[(at + ErrorAfter)..], (short)KafkaError.LeaderNotAvailable);
    }

    /// <summary>The list is the first answer that names a group.</summary>
    private static void RefuseListWith(Span<byte> answer, ReadOnlySpan<byte> group)
    {
        const int ErrorAt = 9; // After the correlation id, the header's tags, and the throttle time.
        if (answer.IndexOf(group) >= 0) BinaryPrimitives.WriteInt16BigEndian(answer[ErrorAt..], (short)KafkaError.UnknownServerError);
    }

    private async Task RestartAsync(ImportClusters clusters, string topic) =>
        await new ImportRestart(clusters, topic, _ => { }, _notes.Add).RunAsync();

    private async Task PlantAsync(string topic)
    {
        await import.PlantSourceAsync(topic, [Batch("0 a 1")]);
        await import.PlantCopyAsync(topic, [Batch("0 a 1")]);
    }

    private async Task RunAsync(IDialer toTarget, Func<ImportClusters, Task> run)
    {
        using SocketDialer toSource = new(import.Source.Broker.BootstrapServers, security: null);
        using KafkaCluster source = new(toSource, Eventually.Timeout, CancellationToken.None);
        using KafkaCluster target = new(toTarget, Eventually.Timeout, CancellationToken.None);
        await run(new(source, target)).WaitAsync(Eventually.Timeout);
    }
}
