namespace Chronik.Cli.Tests;

public sealed class SourceChangesTests(ImportFixture import) : IClassFixture<ImportFixture>
{
    [Fact]
    public async Task Settings_that_were_added_changed_or_reset_at_the_source_are_named_until_the_topic_is_finished()
    {
        await import.Source.OutputAsync("topic create one two -c segment.ms=5000");
        await import.CopyAsync("one");
        await import.CopyAsync("two");
        Assert.Empty(await NotesAsync("status"));
        await import.Source.OutputAsync("topic config one retention.bytes=5 compression.type=lz4");
        await import.Source.OutputAsync("topic config two retention.bytes=5 --reset segment.ms");

        string[] expected =
        [
            "one: compression.type is producer here, and lz4 at the source",
            "one, two: retention.bytes is -1 here, and 5 at the source",
            "two: segment.ms is 5000 here, and 604800000 at the source",
        ];
        Assert.Equal(expected, await NotesAsync("status"));
        Assert.Equal(expected, await NotesAsync("finish one two --quiet-for 0s"));
        Assert.Empty(await NotesAsync("status"));
    }

    private async Task<string[]> NotesAsync(string command)
    {
        Answer answer = await import.Target.RunAsync($"import {command} --from {import.Source.Broker.BootstrapServers}");
        Assert.True(answer.Code == 0, answer.ToString());
        return [.. answer.Errors.Split('\n').Where(line => line.Contains(" here, and ")).Select(line => line.Split("chronik: ")[1].Trim())];
    }
}
