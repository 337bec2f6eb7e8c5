using Chronik.Broker;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>The replicas that are on their way from one node to another.</summary>
/// <param name="From">The node that gives them up; for an additional replica, the leader that it is copied from.</param>
internal sealed record MoveCount(int From, int To, int Replicas);

/// <summary>Counts all partitions in one pass: by problem, by leader, and by the nodes between which they move.</summary>
internal sealed class PartitionTally
{
    private readonly int[] _problems = new int[Enum.GetValues<PartitionProblem>().Length];
    private readonly Dictionary<NodeId, int> _leaders = [];
    private readonly Dictionary<(int From, int To), int> _moves = [];

    public PartitionTally(ChronikNode node, MetadataImage image, PartitionStates states)
    {
        int starting = 0;
        foreach (TopicImage topic in image.Topics.Values)
        {
            for (int partition = 0; partition < topic.Partitions.Length; partition++)
            {
                PartitionProblem problem = states.ProblemOf(image, topic, partition);
                if (states.IsStarting(topic, partition, problem)) starting++;
                else _problems[(int)problem]++;
                NodeId leader = node.Locate(topic.Id, partition)?.Leader ?? NodeId.None;
                _leaders[leader] = LeaderCountOf(leader) + 1;
                CountMoves(topic.Partitions[partition], leader);
            }
        }

        Problems = new ProblemCounts(
            image.Topics.Count, _problems.Sum() + starting, With(PartitionProblem.Leaderless), With(PartitionProblem.UnderMinIsr),
            With(PartitionProblem.UnderReplicated), With(PartitionProblem.Moving), starting,
            image.Topics.Values.Where(topic => TopicNames.IsInternal(topic.Name)).Sum(topic => topic.Partitions.Length));
    }

    public ProblemCounts Problems { get; }

    /// <summary>The largest come first.</summary>
    public IReadOnlyList<MoveCount> Moves =>
    [
        .. _moves.OrderByDescending(move => move.Value).ThenBy(move => move.Key)
            .Select(move => new MoveCount(move.Key.From, move.Key.To, move.Value)),
    ];

    public int LeaderCountOf(NodeId node) => _leaders.GetValueOrDefault(node);

    private int With(PartitionProblem problem) => _problems[(int)problem];

    private void CountMoves(PartitionImage partition, NodeId leader)
    {
        if (partition.Adding.IsEmpty) return;

        // A replica in both lists is left from a move that was cancelled.
        Queue<NodeId> leaving = new(partition.Removing.Except(partition.Adding));
        foreach (NodeId to in partition.Adding.Except(partition.Removing))
        {
            NodeId from = leaving.Count > 0 ? leaving.Dequeue() : leader;
            if (!from.IsSome || from == to) continue;
            _moves[(from.Value, to.Value)] = _moves.GetValueOrDefault((from.Value, to.Value)) + 1;
        }
    }
}
