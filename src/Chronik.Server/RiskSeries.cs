using System.Buffers;
using Chronik.Metadata;
using Chronik.WebConsole;

namespace Chronik.Server;

/// <summary>Writes the metrics of the topics at risk. They use no meter, as a meter never forgets a series.</summary>
internal static class RiskSeries
{
    private const int TopicsMax = 100;

    private static readonly string[] Losses = ["node", "rack"];

    private static readonly GaugeFamily Count = new(
        "chronik_topics_at_risk", "topics", ["loss"], "Topics that the loss of one node, or of one rack, would stop.");

    private static readonly GaugeFamily Each = new(
        "chronik_topic_at_risk", "flag", ["topic", "loss", "cure"],
        $"1 for each of these topics, with the command that cures it: the first {TopicsMax} by name.");

    public static IReadOnlyList<GaugeFamily> All { get; } = [Count, Each];

    /// <param name="sees">Whether the caller may see a topic. The others share a series for each loss, so that their alert fires.</param>
    public static void Write(IBufferWriter<byte> target, IReadOnlyList<TopicRisk> risks, Func<AclResourceType, string, bool> sees)
    {
        Count.Write(target, Losses.Select(loss => ($"loss=\"{loss}\"", (long?)risks.Count(risk => risk.Loss == loss))));
        IEnumerable<TopicRisk> shown = risks.Select(risk => sees(AclResourceType.Topic, risk.Topic)
            ? risk
            : risk with { Topic = HiddenTopics.Placeholder, Cure = Admin.Problem.StatusCommand });
        Each.Write(target, shown.Select(LabelsOf).Distinct().Take(TopicsMax).Select(labels => (labels, (long?)1)));
    }

    // Needs no escaping: names of topics consist of letters, digits, dots, dashes and underscores, and a cure has no other user input.
    private static string LabelsOf(TopicRisk risk) => $"topic=\"{risk.Topic}\",loss=\"{risk.Loss}\",cure=\"{risk.Cure}\"";
}
