using Chronik.Groups;
using Chronik.Model;

namespace Chronik.Broker.Coordinators;

/// <summary>
/// Repeats an administrator's request for partitions whose leader changes. Java's admin client does not retry the error of a partition: it
/// would describe or reset only the others.
/// </summary>
internal static class ShareRetries
{
    /// <summary>Longer than an election, and shorter than the console waits for an answer.</summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Backoff = TimeSpan.FromMilliseconds(100);

    /// <param name="send">Asks the present leaders once, and returns an answer for each partition.</param>
    public static async Task<IReadOnlyList<ShareAnswer>> SendAsync(
        ShareOrder request, Func<ShareOrder, Task<IReadOnlyList<ShareAnswer>>> send, TimeProvider time)
    {
        long began = time.GetTimestamp();
        ShareAnswer[] answers = [.. await send(request).ConfigureAwait(false)];

        // The coordinator repeats a Begin request itself, and meanwhile assigns the other partitions.
        if (request.Kind == ShareOrderKind.Begin) return answers;
        while (time.GetElapsedTime(began) < RetryTimeout)
        {
            int[] leaderless = [.. Enumerable.Range(0, answers.Length).Where(i => LacksLeader(answers[i]))];
            if (leaderless.Length == 0) break;
            await Task.Delay(Backoff, time).ConfigureAwait(false);
            ShareOrder retry = request with { Partitions = [.. leaderless.Select(i => request.Partitions[i])] };
            IReadOnlyList<ShareAnswer> retried = await send(retry).ConfigureAwait(false);
            foreach ((int i, ShareAnswer answer) in leaderless.Zip(retried)) answers[i] = answer;
        }

        return answers;
    }

    private static bool LacksLeader(ShareAnswer answer) => answer.Error is KafkaError.LeaderNotAvailable or KafkaError.NotLeaderOrFollower;
}
