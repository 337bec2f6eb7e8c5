using System.Text.RegularExpressions;

namespace Chronik.Architecture.Tests;

/// <summary>docs/internals/formats.md lists every format in logs and between nodes, so that a new one is a conscious decision.</summary>
public sealed partial class FormatsTests
{
    private const string Page = "docs/internals/formats.md";

    [Fact]
    public void Every_record_and_message_is_on_the_page_of_formats()
    {
        string page = Repository.Read(Page);
        List<string> missing = new();
        Collect(
            "src/core/Chronik.Metadata/Records/MetadataRecordCodec.cs", Numbered(), m => $"| {m.Groups["number"]} | {m.Groups["name"]} |");
        Collect("src/node/Chronik.Broker/Transport/FrameFormat.cs", Numbered(), m => $"| {m.Groups["number"]} | ");
        Collect("src/node/Chronik.Broker/RpcTable.cs", Manifest(), m => $"`{m.Groups["manifest"]}`");
        Collect("src/node/Chronik.Broker/Partitions/Replicas/ReplicaEventSerializer.cs", EventManifest(), m => $"`{m.Groups["manifest"]}`");
        Repository.Empty(missing, $"{Page} lists every record and message, and the level that it belongs to");

        void Collect(string source, Regex pattern, Func<Match, string> expected)
        {
            MatchCollection found = pattern.Matches(Repository.Read(source));
            Assert.True(found.Count > 0, $"{source} names no formats any more in the way that this test knows");
            missing.AddRange(found
                .Select(m => (Name: m.Value.Trim(), Text: expected(m)))
                .Where(m => !page.Contains(m.Text, StringComparison.Ordinal))
                .Select(m => $"{source}: {m.Name}: there is no '{m.Text}'"));
        }
    }

    [GeneratedRegex(@"^ {4,8}(?<name>[A-Z]\w+) = (?<number>\d+),", RegexOptions.Multiline)]
    private static partial Regex Numbered();

    [GeneratedRegex("\"(?<manifest>[a-z-]+-\\d+)\"")]
    private static partial Regex Manifest();

    [GeneratedRegex("Manifest = \"(?<manifest>[a-z-]+-\\d+)\";")]
    private static partial Regex EventManifest();
}
