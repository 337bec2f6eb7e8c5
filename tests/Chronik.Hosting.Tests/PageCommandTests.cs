using Chronik.Cli.Tests;

namespace Chronik.Hosting.Tests;

[Collection(SecuredBroker.Name)]
public sealed class PageCommandTests(SecuredFixture broker)
{
    [Fact]
    public async Task Each_command_of_the_example_prints_its_comment()
    {
        string section = DocumentCode.Section("docs/build/dead-letters.md", "Set them up for other clients");
        foreach (string line in Assert.Single(DocumentCode.Blocks(section, "sh")).Trim().Split('\n'))
        {
            string[] parts = line.Split(["chronik ", "#"], StringSplitOptions.TrimEntries);
            (string input, string command) = (parts[0].Split(' ') is ["echo", string word, "|"] ? word : "", parts[1]);
            if (command.StartsWith("dead-letter list", StringComparison.Ordinal))
                await Eventually.TrueAsync(async () => await broker.OutputAsync(command) != "");
            Assert.Contains(parts.ElementAtOrDefault(2) ?? "", await broker.OutputAsync(command, input).WaitAsync(Eventually.Timeout));
        }

        Assert.EndsWith("\thandled\tOffset rejected by client.\n", await broker.OutputAsync("dead-letter list dlq.parcels --handled"));
    }
}
