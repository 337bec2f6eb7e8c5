using Chronik.Client;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary>Suggests an existing topic for a mistyped one.</summary>
internal static class TopicSuggestion
{
    private const int MaxSuggestions = 10; // Each compares a name with those of all topics.

    /// <summary>The messages of refusals. Those about missing topics end with the most similar name.</summary>
    public static async Task<string[]> MessagesAsync(KafkaCluster cluster, IReadOnlyList<ClientException> refusals)
    {
        string[] topics = refusals.Any(IsMissing) ? await NamesAsync(cluster) : [];
        return [.. refusals.Select((refusal, index) => refusal.Message + (index < MaxSuggestions ? QuestionOf(refusal, topics) : ""))];
    }

    public static bool IsMissing(ClientException refusal) => refusal is { Error: KafkaError.UnknownTopicOrPartition, Subject: not null };

    private static string QuestionOf(ClientException refusal, string[] topics) =>
        IsMissing(refusal) && Nearest.To(refusal.Subject!, topics) is { } nearest && nearest != refusal.Subject
            ? $" Did you mean {nearest}?"
            : "";

    private static async Task<string[]> NamesAsync(KafkaCluster cluster)
    {
        try
        {
            return [.. (await cluster.MetadataAsync(null)).Topics.Select(topic => topic.Name!)];
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            return []; // The first refusal matters more than this one.
        }
    }
}
