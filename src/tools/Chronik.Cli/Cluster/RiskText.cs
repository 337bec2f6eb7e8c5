using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary>Formats the topics that would stop with a node or a rack.</summary>
internal static class RiskText
{
    /// <summary>A line for each topic; none without a risk.</summary>
    public static IEnumerable<string> LinesOf(IReadOnlyList<TopicRisk> risks)
    {
        foreach (IGrouping<string, TopicRisk> alike in risks.GroupBy(risk => risk.Loss).OrderBy(one => one.Key, StringComparer.Ordinal))
        {
            yield return $"at risk: the loss of one {alike.Key} would stop {alike.Count()} topic(s)";
            foreach (TopicRisk risk in alike) yield return $"  {risk.Topic}: {risk.Reason}. Cure: {risk.Cure}";
        }
    }

    public static string Of(StopAnswer answer) => string.Join('\n', [answer.Message, .. answer.Obstacles.Select(LineOf)]);

    private static string LineOf(StopObstacle obstacle)
    {
        string count = obstacle.Partitions > 1 ? $" ({obstacle.Partitions} partitions)" : string.Empty;
        string cure = obstacle.Cure is { } command ? $". Cure: {command}" : string.Empty;
        return $"  {obstacle.Topic}{count}: {obstacle.Reason}{cure}";
    }
}
