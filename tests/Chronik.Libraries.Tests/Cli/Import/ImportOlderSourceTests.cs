using Chronik.Admin;
using Chronik.Client;
using Chronik.Client.Tests;
using Chronik.Protocol;
using static Chronik.Cli.Tests.ImportFixture;

namespace Chronik.Cli.Tests;

/// <summary>The source advertises older versions of its requests.</summary>
public sealed class ImportOlderSourceTests(ImportFixture import) : IClassFixture<ImportFixture>
{
    private static readonly CopyOptions Options = new(Replicas: null, Settings: [], CopiesAcls: true);

    [Theory]
    [InlineData(8, 4, 11)]
    [InlineData(5, 2, 6)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_topic_and_its_group_are_imported(short metadata, short listOffsets, short fetch)
    {
        string topic = $"older-{metadata}";
        await import.PlantSourceAsync(topic, [Batch("0 a 1"), Batch("7 b 2")]);
        await import.Source.OutputAsync($"consume {topic} --group {topic}");
        OlderDialer dialer = DialerWith(new()
        {
            [ApiKey.Metadata] = metadata,
            [ApiKey.ListOffsets] = listOffsets,
            [ApiKey.Fetch] = fetch,
            [ApiKey.DescribeConfigs] = 1,
            [ApiKey.ListGroups] = 2,
            [ApiKey.DescribeGroups] = 2,
            [ApiKey.OffsetFetch] = 3,
            [ApiKey.FindCoordinator] = 1,
        });

        ImportPlan plan = await UseAsync(dialer, clusters => new ImportPlanner(clusters, Options).PlanAsync([topic]));
        Observer observer = new();
        IReadOnlyList<string> copied = await UseAsync(dialer, clusters => ImportSetup.RunAsync(clusters, [topic], Options, observer));
        await Task.WhenAll(
            RunAsync(dialer, clusters => new Importer(clusters, new RunOptions(null, SkipsDeleted: false), observer).RunAsync(copied)),
            RunAsync(dialer, clusters => new ImportFinish(clusters, TimeSpan.Zero, verify: null, _ => { }).RunAsync([topic])));

        Assert.Equal(metadata < 7, plan.Notes.Any(note => note.Contains("no leader epochs", StringComparison.Ordinal)));
        Assert.False(Assert.Single(plan.Groups).IsRunning);
        string consume = $"consume {topic} --json";
        Assert.Equal(await import.Source.OutputAsync(consume), await import.Target.OutputAsync(consume));
        Assert.Matches($"{topic}\t0\t8\t8\t0", await import.Target.OutputAsync($"group describe {topic}"));
    }

    [Theory]
    [InlineData(ApiKey.Fetch, 4)]
    [InlineData(ApiKey.ListOffsets, 1)]
    internal async Task Plan_and_run_fail_at_once_if_no_record_could_be_copied(ApiKey api, short newest)
    {
        string topic = $"lacks-{api}";
        await import.Source.OutputAsync($"topic create {topic}");
        OlderDialer dialer = DialerWith(new() { [api] = newest });

        await RefusedAsync(dialer, $"needs {api} in", clusters => new ImportPlanner(clusters, Options).PlanAsync([topic]));
        await RefusedAsync(dialer, $"needs {api} in", clusters => ImportSetup.RunAsync(clusters, [topic], Options, new Observer()));

        Assert.DoesNotMatch(topic, await import.Target.OutputAsync("topic list"));
    }

    [Fact]
    public async Task Missing_acls_stop_the_import_and_other_missing_requests_are_notes()
    {
        const string Remedy = "needs DescribeAcls in versions 1 to 2, and the broker has none. With --no-acls";
        await import.Source.OutputAsync("topic create guarded");
        OlderDialer dialer = DialerWith(new() { [ApiKey.DescribeAcls] = -1, [ApiKey.DescribeLogDirs] = -1, [ApiKey.ListGroups] = -1 });

        ImportPlan plan = await UseAsync(dialer, clusters => new ImportPlanner(clusters, Options).PlanAsync(["guarded"]));
        await RefusedAsync(dialer, Remedy, clusters => ImportSetup.RunAsync(clusters, ["guarded"], Options, new Observer()));

        Assert.Matches($"(?s)needs DescribeLogDirs.*needs ListGroups.*would create no topic.*{Remedy}", string.Join('\n', plan.Notes));
        Assert.Equal(["guarded"], await UseAsync(
            dialer, clusters => ImportSetup.RunAsync(clusters, ["guarded"], Options with { CopiesAcls = false }, new Observer())));
    }

    [Fact]
    public async Task The_plan_names_an_old_message_format()
    {
        byte[] batch = Batch("0 ancient 1");
        await import.PlantSourceAsync("ancient", [batch]);
        await import.PlantSourceAsync("modern", [Batch("0 modern 1")]);
        EditingDialer dialer = new(import.Source.Broker.BootstrapServers, (_, answer) =>
        {
            if (answer.IndexOf(batch.AsSpan(16, 5)) is >= 0 and int at) answer[at] = 1; // The format, before the checksum.
        });

        ImportPlan plan = await UseAsync(dialer, clusters => new ImportPlanner(clusters, Options).PlanAsync(["ancient", "modern"]));

        Assert.Matches("^ancient: the copy would stop: .*format 1", Assert.Single(plan.Notes, note => note.Contains("format")));
    }

    private OlderDialer DialerWith(Dictionary<ApiKey, short> newest) => new(import.Source.Broker.BootstrapServers, newest);

    private async Task<T> UseAsync<T>(IDialer dialer, Func<ImportClusters, Task<T>> use)
    {
        using KafkaCluster source = new(dialer, Eventually.Timeout, CancellationToken.None);
        return await ImportFixture.UseAsync(import.Target, target => use(new(source, target))).WaitAsync(Eventually.Timeout);
    }

    private async Task RunAsync(IDialer dialer, Func<ImportClusters, Task> run) => await UseAsync(dialer, async clusters =>
    {
        await run(clusters);
        return true;
    });

    private async Task RefusedAsync(IDialer dialer, string cause, Func<ImportClusters, Task> run) =>
        Assert.Matches(cause, (await Assert.ThrowsAsync<ClientException>(() => RunAsync(dialer, run))).Message);

    private sealed class Observer : IImportObserver
    {
        public void Progressed(ImportProgress progress)
        {
        }

        public void Note(string text)
        {
        }

        public void Finished(string topic)
        {
        }

        public void Stopped(string topic, string reason) => Assert.Fail($"{topic}: {reason}");
    }
}
