using System.Diagnostics;
using Chronik.Clients;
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
        HashSet<TopicPartition> mine = [.. moves.Select(move => move.Key)];
        long lastMoving = Stopwatch.GetTimestamp();
        long told = lastMoving;
        while (true)
        {
            PartitionMove[] moving = [.. (await PartitionMoves.ListAsync(session.Cluster)).Where(move => mine.Contains(move.Key))];
            if (moving.Length == 0)
            {
                List<string> astray = await AstrayAsync(session.Cluster, moves);
                if (astray.Count == 0 || Stopwatch.GetElapsedTime(lastMoving) > MetadataDelay) return astray;
            }
            else
            {
                if (session.Terminal.AreErrorsSeen && Stopwatch.GetElapsedTime(told) >= ProgressInterval)
                {
                    await TellAsync(session, moving, moves.Count);
                    told = Stopwatch.GetTimestamp();
                }

                lastMoving = Stopwatch.GetTimestamp();
            }

            await Task.Delay(Interval, session.Stop);
        }
    }

    private static async Task TellAsync(Session session, PartitionMove[] moving, int all)
    {
        IEnumerable<string> named = (await PartitionMoves.MeasureAsync(session.Cluster, [.. moving.Take(MovesNamed)]))
            .Select(move => move.Percent is { } percent ? $"{move.Key} {percent}%" : $"{move.Key}");
        string more = moving.Length > MovesNamed ? ", ..." : "";
        await session.Terminal.Errors.WriteLineAsync($"{all - moving.Length} of {all} moved; copying {string.Join(", ", named)}{more}");
    }

    private static async Task<List<string>> AstrayAsync(KafkaCluster cluster, IReadOnlyList<PartitionMove> moves)
    {
        Dictionary<TopicPartition, List<int>> replicas = await PartitionMoves.ReplicasAsync(cluster, moves.Select(move => move.Topic));
        List<string> astray = [];
        foreach (PartitionMove move in moves)
        {
            if (!replicas.TryGetValue(move.Key, out List<int>? now)) astray.Add($"{move.Key}: the topic was deleted");
            else if (!now.SequenceEqual(move.To))
                astray.Add($"{move.Key}: the move was cancelled or replaced; the replicas are on {string.Join(',', now)}");
        }

        return astray;
    }
}
