using System.Diagnostics;
using System.Text.RegularExpressions;
using Chronik.Admin;
using Chronik.Broker.Partitions;
using Chronik.Cli;
using Chronik.Model;
using Chronik.Server.Tests.Metrics;
using Chronik.Server.Tests.Page;
using Chronik.WebConsole;

namespace Chronik.Server.Tests;

public sealed class ImportProblemTests
{
    [Fact]
    public void An_abandoned_import_names_only_the_topics_that_the_caller_may_see()
    {
        string[] abandoned = ["orders", "salaries"];
        Problem problem = Assert.Single(ImportProblems.Of(abandoned, topic => topic == "orders"));
        Assert.Equal(("topic orders", "chronik import status --from SOURCE"), (problem.Subject, problem.Command));
        Assert.DoesNotContain("salaries", $"{problem}", StringComparison.Ordinal);
        Assert.Empty(ImportProblems.Of(abandoned, _ => false));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_copy_is_a_problem_until_its_importer_is_back_and_a_question_is_no_importer()
    {
        await using TestCluster source = await TestCluster.StartAsync(1, FailureTests.OneCoordinator);
        await using TestCluster target = await TestCluster.StartAsync(1, FailureTests.OneCoordinator);
        ChronikHost host = target[1];
        string from = $"{source[1].KafkaEndpoints[0]}";
        await FailureTests.RunAsync(source[1], "topic create orders -p 1");
        await FailureTests.RunAsync(source[1], "produce orders", "one");
        TopicPartition name = new("orders", 0);
        await ImportUntilAsync(() => Task.FromResult(host.Node!.Find(name)?.View.HighWatermark.Value == 1));
        Assert.True(await CountsAsync(0));

        Partition copy = host.Node!.Find(name)!;
        await Eventually.TrueAsync(async () =>
        {
            copy.ImporterSeenAt -= 120 * Stopwatch.Frequency; // Again, if the importer's last request was still on its way.
            await FailureTests.RunAsync(host, $"import status --from {from}");
            return await CountsAsync(1);
        });
        Assert.Contains("no importer has followed orders", await FailureTests.RunAsync(host, $"import status --from {from}"));
        string status = await FailureTests.RunAsync(host, "cluster status");
        Assert.Matches("The import of orders is unfinished.*`chronik import status --from SOURCE`", status);
        await ImportUntilAsync(() => CountsAsync(0));

        async Task<bool> CountsAsync(int partitions) =>
            Regex.IsMatch((await Scrape.OfAsync(host)).Text, $@"\nchronik_import_abandoned_partitions\S* {partitions}\b");

        async Task ImportUntilAsync(Func<Task<bool>> isDone)
        {
            using CancellationTokenSource stop = new();
            using Terminal terminal = new(Stream.Null, Stream.Null, TextWriter.Null);
            Task running = CommandTree.RunAsync(["import", "run", "--from", from, "-b", $"{host.KafkaEndpoints[0]}"], terminal, stop.Token);
            await Eventually.TrueAsync(isDone);
            await stop.CancelAsync();
            await running;
        }
    }
}
