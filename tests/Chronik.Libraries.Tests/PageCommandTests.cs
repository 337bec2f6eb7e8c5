using Chronik.Cli.Tests;

namespace Chronik.Hosting.Tests;

/// <summary>Runs the commands that pages show. Each must succeed, and print its comment.</summary>
/// <remarks>The broker is not shared, because a page may name its topics as another test does.</remarks>
public sealed class PageCommandTests(SecuredFixture broker) : IClassFixture<SecuredFixture>
{
    [Fact]
    public async Task A_rejected_record_becomes_a_dead_letter_and_is_resent()
    {
        await FollowAsync("docs/build/dead-letters.md", "Set them up for other clients");
        Assert.EndsWith("\thandled\tOffset rejected by client.\n", await broker.OutputAsync("dead-letter list dlq.parcels --handled"));
    }

    [Fact]
    public Task The_command_consume_takes_a_job_from_a_queue() => FollowAsync("docs/build/queues.md", "Queues with actors and scripts");

    private async Task FollowAsync(string page, string heading)
    {
        foreach (string line in Assert.Single(DocumentCode.Blocks(DocumentCode.Section(page, heading), "sh")).Trim().Split('\n'))
        {
            string[] parts = line.Split(["chronik ", "#"], StringSplitOptions.TrimEntries);
            (string input, string command) = (parts[0].Split(' ') is ["echo", string word, "|"] ? word : "", parts[1]);
            if (command.StartsWith("dead-letter list", StringComparison.Ordinal))
                await Eventually.TrueAsync(async () => await broker.OutputAsync(command) != "");
            Assert.Contains(parts.ElementAtOrDefault(2) ?? "", await broker.OutputAsync(command, input).WaitAsync(Eventually.Timeout));
        }
    }
}
