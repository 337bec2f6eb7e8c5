using System.Buffers;
using Chronik.Metadata;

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

    // Needs no escaping: names of topics consist of letters, digits, dots, dashes and underscores, and a cure has no other user input.
    public static void Write(IBufferWriter<byte> target, IReadOnlyList<TopicRisk> risks)
    {
        Count.Write(target, Losses.Select(loss => ($"loss=\"{loss}\"", (long?)risks.Count(risk => risk.Loss == loss))));
        Each.Write(
            target, risks.Take(TopicsMax).Select(risk => ($"topic=\"{risk.Topic}\",loss=\"{risk.Loss}\",cure=\"{risk.Cure}\"", (long?)1)));
    }
}
