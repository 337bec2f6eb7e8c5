using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary><c>chronik partition</c>: moves partitions to other brokers, and elects their leaders.</summary>
internal static class PartitionCommands
{
    public static Command Create(Runner run) => new("partition", "Moves partitions to other brokers, and elects their leaders")
    {
        MoveCommand.Create(run), Moves(run), Cancel(run), Elect(run),
    };

    public static Argument<string?> TopicArgument(Runner run, string description)
    {
        Argument<string?> topic = run.TopicArgument<string?>("TOPIC");
        topic.Description = description;
        topic.Arity = ArgumentArity.ZeroOrOne;
        return topic;
    }

    public static Argument<string?> PartitionArgument(string description) =>
        new("PARTITION") { Description = description, Arity = ArgumentArity.ZeroOrOne };

    public static void Show(Session session, IReadOnlyList<PartitionMove> moves) =>
        session.PrintResult(moves, OperatorJson.Default.IReadOnlyListPartitionMove, rows =>
        {
            Table table = new("TOPIC", "PARTITION", "FROM", "TO");
            foreach (PartitionMove row in rows) table.Add(Cells(row));
            return table;
        });

    private static string[] Cells(PartitionMove move) =>
        [move.Topic, $"{move.Partition}", string.Join(',', move.From), string.Join(',', move.To)];

    private static Command Moves(Runner run)
    {
        Command command = new("moves", "Lists the partitions that are moving, with their progress");
        run.SetAction(command, async session =>
        {
            IReadOnlyList<PartitionMove> moves = await PartitionMoves.ListAsync(session.Cluster);
            if (moves.Count > 0) moves = await PartitionMoves.MeasureAsync(session.Cluster, moves);
            else if (Nothing.TrySay(session, "No partition is moving.")) return;
            session.PrintResult(moves, OperatorJson.Default.IReadOnlyListPartitionMove, rows =>
            {
                Table table = new("TOPIC", "PARTITION", "FROM", "TO", "COPIED");
                foreach (PartitionMove row in rows) table.Add([.. Cells(row), row.Percent is { } percent ? $"{percent}%" : "-"]);
                return table;
            });
        });
        return command;
    }

    private static Command Cancel(Runner run)
    {
        Argument<string?> topic = TopicArgument(run, "Only the moves of this topic");
        Argument<string?> partition = PartitionArgument("Only the move of this partition");
        Command command = new("cancel", "Cancels moves, and removes their throttle. The partitions stay on their old brokers")
        {
            topic, partition, run.Yes,
        };
        run.SetAction(command, async session =>
        {
            string? name = session.Get(topic);
            HashSet<int> chosen = [.. await ChooseAsync(session, name, session.Get(partition))];
            IReadOnlyList<PartitionMove> moves = await PartitionMoves.ListAsync(session.Cluster);
            if (name is not null) moves = [.. moves.Where(move => move.Topic == name && chosen.Contains(move.Partition))];
            if (moves.Count == 0 && Nothing.TrySay(session, "There is no move to cancel.")) return;
            if (name is null && moves.Count > 0) session.Confirm($"Cancel all moves in the cluster ({moves.Count})?");
            Dictionary<TopicPartition, string> refusals = await PartitionMoves.CancelAsync(session.Cluster, moves);
            Show(session, [.. moves.Where(move => !refusals.ContainsKey(move.Key))]);
            await session.Terminal.Text.FlushAsync(session.Stop);
            await MoveThrottle.RemoveAsync(session.Cluster, moves);
            CommandException.ThrowIfAny(refusals.Values);
        });
        return command;
    }

    private static Command Elect(Runner run)
    {
        Argument<string?> topic = TopicArgument(run, "Only the partitions of this topic");
        Argument<string?> partition = PartitionArgument("Only this partition");
        Command command = new("elect", "Lets the first replica of each partition lead, and lists the partitions with a new leader")
        {
            topic, partition,
        };
        run.SetAction(command, async session =>
        {
            int[] chosen = await ChooseAsync(session, session.Get(topic), session.Get(partition));
            (IReadOnlyList<TopicPartition> elected, List<string> refusals) =
                await LeaderElections.ElectAsync(session.Cluster, session.Get(topic), chosen);
            if (elected.Count + refusals.Count == 0 && Nothing.TrySay(session, "The first replicas lead already.")) return;
            session.PrintResult(elected, OperatorJson.Default.IReadOnlyListTopicPartition, rows =>
            {
                Table table = new("TOPIC", "PARTITION");
                foreach (TopicPartition row in rows) table.Add(row.Topic, $"{row.Partition}");
                return table;
            });
            CommandException.ThrowIfAny(refusals);
        });
        return command;
    }

    /// <summary>The named partition, or all of the topic; none without a topic.</summary>
    private static async Task<int[]> ChooseAsync(Session session, string? topic, string? partition)
    {
        int[]? named = partition is null ? null : [WholeNumbers.ParsePartition(partition)];
        return topic is null ? [] : (await session.Cluster.TopicAsync(topic)).ChoosePartitions(named);
    }
}
