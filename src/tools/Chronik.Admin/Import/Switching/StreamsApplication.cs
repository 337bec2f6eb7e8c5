using Chronik.Client;

namespace Chronik.Admin;

/// <summary>What the move of a group must know about Kafka Streams. The group has the application's id.</summary>
internal static class StreamsApplication
{
    private const string ThreadMark = "-StreamThread-"; // In the client id of each of its consumers.

    private static readonly string[] OwnTopicEndings =
        ["-repartition", "-changelog", "-subscription-registration-topic", "-subscription-response-topic"];

    private static readonly TimeSpan ExpiryWait = TimeSpan.FromSeconds(50); // Its session.timeout.ms is 45 s by default.
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    public static bool HasOnlyItsThreads(GroupRoster roster) =>
        roster.Members.Count > 0 && roster.Members.All(member => member.Client.Contains(ThreadMark, StringComparison.Ordinal));

    /// <summary>
    /// Streams does not leave its group when it closes. So this waits until the members' sessions have expired, or until the application
    /// has shown that it runs.
    /// </summary>
    /// <exception cref="ClientException">The application runs.</exception>
    public static async Task<GroupRoster> AwaitExpiryAsync(KafkaCluster source, string group, Action<string> note)
    {
        note($"{group}: a closed Kafka Streams application stays in its group. Waiting up to {Words.Duration(ExpiryWait)} for its end");
        Deadline end = Deadline.In(ExpiryWait);
        GroupProgress before = await GroupDescription.ProgressAsync(source, group, roster: null);
        while (!end.HasPassed)
        {
            await Task.Delay(Interval, source.Stop);
            if (await GroupDescription.RosterAsync(source, group) is { Members.Count: 0 } empty) return empty;
            if ((await GroupDescription.ProgressAsync(source, group, roster: null)).Committed.Except(before.Committed).Any()) break;
        }

        throw GroupImport.StillRuns(group);
    }

    /// <summary>Names the application's own topics whose import is not finished, because it would hang there. Null for none.</summary>
    public static async Task<string?> FindWarningAsync(ImportClusters clusters, string group)
    {
        string[] own = [.. (await clusters.Target.MetadataAsync(null)).Topics.Select(topic => topic.Name!).Where(IsOwn)];
        IEnumerable<KeyValuePair<string, DescribedTopic>> copies = await clusters.DescribeCopiesAsync(own);
        string[] closed = [.. copies.Where(one => one.Value.ImportSource is not null).Select(one => one.Key).Order(StringComparer.Ordinal)];
        if (closed.Length == 0) return null;
        return $"{group} writes to topics of its own. Before it starts here, finish them and its output topics: "
            + ShellCommand.Line(["import", "finish", .. closed]);

        bool IsOwn(string topic) => topic.StartsWith($"{group}-", StringComparison.Ordinal)
            && OwnTopicEndings.Any(ending => topic.EndsWith(ending, StringComparison.Ordinal));
    }
}
