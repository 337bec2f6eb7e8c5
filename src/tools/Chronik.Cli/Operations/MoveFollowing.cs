using System.Diagnostics;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary>Waits until moves have ended. Shows their progress to a person once a second.</summary>
internal static class MoveFollowing
{
    private const int MovesNamed = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MetadataDelay = TimeSpan.FromSeconds(3); // A broker learns of a move later than the controller.

    /// <returns>A message for each partition whose move was cancelled or replaced, or whose topic was deleted.</returns>
    public static async Task<IEnumerable<string>> FollowAsync(Session session, IReadOnlyList<PartitionMove> moves)
    {
        HashSet<TopicPartition> followed = [.. moves.Select(move => move.Key)];
        long lastMoving = Stopwatch.GetTimestamp();
        long lastReport = lastMoving;
        while (true)
        {
            PartitionMove[] moving = [.. (await PartitionMoves.ListAsync(session.Cluster)).Where(move => followed.Contains(move.Key))];
            if (moving.Length == 0)
            {
                List<string> failures = await FailuresAsync(session.Cluster, moves);
                if (failures.Count == 0 || Stopwatch.GetElapsedTime(lastMoving) > MetadataDelay) return failures;
            }
            else
            {
                if (session.Terminal.AreErrorsSeen && Stopwatch.GetElapsedTime(lastReport) >= ProgressInterval)
                {
                    await ReportProgressAsync(session, moving, moves.Count);
                    lastReport = Stopwatch.GetTimestamp();
                }

                lastMoving = Stopwatch.GetTimestamp();
            }

            await Task.Delay(Interval, session.Stop);
        }
    }

    private static async Task ReportProgressAsync(Session session, PartitionMove[] moving, int all)
    {
        IEnumerable<string> named = (await PartitionMoves.MeasureAsync(session.Cluster, [.. moving.Take(MovesNamed)]))
            .Select(move => move.Percent is { } percent ? $"{move.Key} {percent}%" : $"{move.Key}");
        string more = moving.Length > MovesNamed ? ", ..." : "";
        await session.Terminal.Errors.WriteLineAsync($"{all - moving.Length} of {all} moved; copying {string.Join(", ", named)}{more}");
    }

    private static async Task<List<string>> FailuresAsync(KafkaCluster cluster, IReadOnlyList<PartitionMove> moves)
    {
        Dictionary<TopicPartition, List<int>> replicas = await PartitionMoves.ReplicasAsync(cluster, moves.Select(move => move.Topic));
        List<string> failures = [];
        foreach (PartitionMove move in moves)
        {
            if (!replicas.TryGetValue(move.Key, out List<int>? now)) failures.Add($"{move.Key}: the topic was deleted");
            else if (!now.SequenceEqual(move.To))
                failures.Add($"{move.Key}: the move was cancelled or replaced; the replicas are on {string.Join(',', now)}");
        }

        return failures;
    }
}
