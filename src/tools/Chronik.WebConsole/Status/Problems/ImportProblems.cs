using Chronik.Admin;
using Chronik.Broker;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>The problem of unfinished copies whose importer is gone. All such topics share one entry.</summary>
internal static class ImportProblems
{
    /// <summary>So many of the longest names fit into <see cref="NodeAnswer.BytesMax"/>.</summary>
    public const int TopicsMax = 2_000;

    /// <summary>Asks the leaders for the names of the topics. No node is asked unless the cluster has an unfinished copy.</summary>
    public static async Task<string[]> CollectAsync(ChronikNode node)
    {
        if (node.Metadata.Topics.Values.All(topic => ImportConfigs.SourceOf(topic.Configs) is null)) return [];
        NodeReply[] replies = await node.RequestAllAsync(
            node.Metadata.Brokers.Keys.Where(node.IsSelfOrReachable),
            _ => new NodeRequest { About = NodeRequest.AbandonedCopies }).ConfigureAwait(false);
        return [.. replies.SelectMany(reply => reply.Answer?.AbandonedCopies ?? []).Distinct().Order(StringComparer.Ordinal)];
    }

    /// <summary>Nothing if the caller may see none of the topics.</summary>
    public static IEnumerable<Problem> Of(IEnumerable<string> abandoned, Func<string, bool> seesTopic)
    {
        string[] topics = [.. abandoned.Where(seesTopic)];
        if (topics.Length == 0) yield break;
        string names = Words.FirstFew(topics);
        string what = $"The import of {names} is unfinished, and no importer has followed it for over a minute.";
        yield return new(ProblemKinds.AbandonedImport, $"topic {names}", Problem.Warn, what, "chronik import status --from SOURCE")
        {
            Clients = "Consumers here miss the source's new records, and producers are refused.",
            Advice = "Start `chronik import run` again. This command shows the lag, and why a topic has stopped:",
            Page = topics is [var only] ? Problem.PageOf("topics", only) : null,
        };
    }
}
