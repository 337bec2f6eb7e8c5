using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>
/// Finds nodes that clients seem unable to reach. A node cannot try the clients' way to itself. But if it gets no write at all, while the
/// rest of one of its topics is busy, then something is in that way. Two calls at once may both judge, which does no harm.
/// </summary>
/// <param name="collect">Gives the figures of all partitions. Not called while all nodes get writes, or none does.</param>
/// <param name="leaderOf">Gives the node that leads a partition.</param>
internal sealed class NodesWithoutWrites(
    Func<Task<Dictionary<string, LogFigures?[]>>> collect, Func<string, int, int> leaderOf, TimeProvider time)
{
    /// <summary>A partition is busy with this many new records between two looks.</summary>
    private const int BusyRecords = 10;

    /// <summary>With few keys, some partitions never get a record. Beside so many busy ones, chance is no likely cause.</summary>
    private const int ManyPartitions = 4;

    /// <summary>Clients find a new leader sooner, also those that wait between attempts.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    private Look? _last;
    private IReadOnlyList<Problem> _found = [];

    /// <param name="hasWrites">Whether a node has answered a Produce request lately.</param>
    public async Task<IReadOnlyList<Problem>> FindAsync(IReadOnlyList<NodeRow> nodes, Func<int, bool> hasWrites)
    {
        NodeRow[] unused = [.. nodes.Where(node => node is { Report: not null, Unfit: null, Leads: > 0 } && !hasWrites(node.Id))];
        if (unused.Length == 0 || !nodes.Any(node => hasWrites(node.Id)))
        {
            _last = null;
            return _found = [];
        }

        if (_last is not { } then)
        {
            _last = await LookAsync().ConfigureAwait(false);
        }
        else if (time.GetElapsedTime(then.At) >= Patience)
        {
            Look now = _last = await LookAsync().ConfigureAwait(false);
            _found = [.. unused.Select(node => Judge(node, then, now)).OfType<Problem>()];
        }

        return _found = [.. _found.Where(problem => unused.Any(node => SubjectOf(node) == problem.Subject))];
    }

    private static string SubjectOf(NodeRow node) => $"node {node.Id}";

    private async Task<Look> LookAsync() => new(time.GetTimestamp(), await collect().ConfigureAwait(false));

    private Problem? Judge(NodeRow node, Look then, Look now)
    {
        string[] topics = [.. now.Logs.Keys.Where(IsAvoided).Order(StringComparer.Ordinal)];
        if (topics.Length == 0) return null;
        return new(
            ProblemKinds.NodeWithoutWrites, SubjectOf(node), Problem.Warn,
            $"Clients may not reach node {node.Id}: it gets no writes, and the rest of {Words.FirstFew(topics)} is busy.",
            Problem.StatusCommand)
        {
            More = $"It advertises {node.Address}.",
            Clients = "If they cannot reach it, writes and reads of its partitions wait, and then time out.",
            Advice = $"Check that address, and the firewall. Meanwhile, chronik cluster demote {node.Id} lets other nodes lead. "
                + "On a client's machine, this command tries each address:",
        };

        bool IsAvoided(string topic)
        {
            LogFigures?[] logs = now.Logs[topic];
            if (TopicNames.IsInternal(topic) || then.Logs.GetValueOrDefault(topic) is not { } before) return false;
            if (before.Length != logs.Length) return false;
            ILookup<bool, int> byLeader = Enumerable.Range(0, logs.Length).ToLookup(i => leaderOf(topic, i) == node.Id);
            (int[] own, int[] others) = ([.. byLeader[true]], [.. byLeader[false]]);
            bool isTelling = others.Length >= ManyPartitions || (others.Length > 1 && own.All(i => logs[i]?.End > 0));
            return own.Length > 0 && isTelling && own.All(i => Growth(i) == 0) && others.All(i => Growth(i) >= BusyRecords);

            long? Growth(int partition) => logs[partition]?.End - before[partition]?.End;
        }
    }

    private sealed record Look(long At, Dictionary<string, LogFigures?[]> Logs);
}
