using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary><c>chronik partition move</c>: gives partitions other replicas.</summary>
internal static class MoveCommand
{
    private const long MinRate = 1024;
    private const string Forms = "partition move needs TOPIC PARTITION BROKERS, such as `orders 0 1,2,3`, or only --plan FILE";
    private const string ThrottleAdvice = "Run this command again without --no-wait: it follows the move, and then removes the throttle.";

    public static Command Create(Runner run)
    {
        Argument<string?> topic = PartitionCommands.TopicArgument(run, "The partition's topic");
        Argument<string?> partition = PartitionCommands.PartitionArgument("The partition's number");
        Argument<string?> brokers = new("BROKERS")
        {
            Description = "The ids of the brokers that get a replica, such as 1,2,3. The first is the preferred leader",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<string> plan = new("--plan")
        {
            Description = $"Several moves, in Kafka's format: {MovePlan.Example}; - reads the input",
            HelpName = "FILE",
        };
        Option<string> throttle = new("--throttle")
        {
            Description = "The most that a broker copies in a second, such as 50MB. It is removed after the move",
            HelpName = "SIZE",
        };
        Option<bool> noWait = new("--no-wait") { Description = "Return at once; the move continues" };
        Command command = new("move", "Moves partitions to other brokers, or changes their number of replicas. Ctrl-C only stops following")
        {
            topic, partition, brokers, plan, throttle, noWait,
        };
        run.SetAction(command, async session =>
        {
            long? rate = session.Get(throttle) is { } size ? RateOf(size) : null;
            Dictionary<TopicPartition, IReadOnlyList<int>> wanted = (session.Get(plan), session.Get(topic), session.Get(brokers)) switch
            {
                ({ } file, null, null) => await MovePlan.ReadAsync(session, file),
                (null, { } name, { } ids) => new()
                {
                    [new TopicPartition(name, WholeNumbers.ParsePartition(session.Get(partition)!))] =
                        [.. ids.Split(',', StringSplitOptions.TrimEntries).Select(WholeNumbers.ParseBrokerId)],
                },
                _ => throw new CommandException(Forms, ExitCodes.Usage),
            };
            await MoveAsync(session, await PartitionMoves.PlanAsync(session.Cluster, wanted), rate, waits: !session.Get(noWait));
        });
        return command;
    }

    /// <summary>Reads the value of --throttle.</summary>
    public static long RateOf(string size) => HoconUnits.Size(size) is >= MinRate and long rate
        ? rate
        : throw new CommandException($"--throttle {size}: must be a size of at least 1KiB, such as 50MB or 500kB", ExitCodes.Usage);

    private static async Task MoveAsync(Session session, IReadOnlyList<PartitionMove> moves, long? rate, bool waits)
    {
        Dictionary<TopicPartition, string> refused = await StartAsync(session.Cluster, moves, rate);
        PartitionMove[] started = [.. moves.Where(move => !refused.ContainsKey(move.Key))];
        if (started.Length > 0) PartitionCommands.Show(session, started);
        await session.Terminal.Text.FlushAsync(session.Stop);
        List<string> failures = [.. refused.Values];
        if (waits) failures.AddRange(await FollowAsync(session, started, isThrottled: rate is not null));
        // After waiting, all moves have ended. Without waiting, the started moves still need their throttle.
        if (rate is not null) await MoveThrottle.RemoveAsync(session.Cluster, waits ? moves : moves.Except(started));
        if (rate is not null && !waits && started.Length > 0)
            await session.Terminal.Errors.WriteLineAsync($"The throttle stays. {ThrottleAdvice}");
        CommandException.ThrowIfAny(failures);
        if (session.Terminal.IsOutputRead)
            session.PrintSuccess(waits ? "Moved." : "Started. `chronik partition moves` shows the progress.");
    }

    private static async Task<Dictionary<TopicPartition, string>> StartAsync(
        KafkaCluster cluster, IReadOnlyList<PartitionMove> moves, long? rate)
    {
        if (rate is null) return await PartitionMoves.StartAsync(cluster, moves);
        try
        {
            await MoveThrottle.SetAsync(cluster, moves, rate.Value);
            return await PartitionMoves.StartAsync(cluster, moves);
        }
        catch (ClientException)
        {
            await MoveThrottle.RemoveAsync(cluster, moves);
            throw;
        }
    }

    private static async Task<IEnumerable<string>> FollowAsync(Session session, PartitionMove[] moves, bool isThrottled)
    {
        try
        {
            return await MoveFollowing.FollowAsync(session, moves);
        }
        catch (OperationCanceledException)
        {
            string throttle = isThrottled ? ", with its throttle" : "";
            throw new CommandException(
                $"the move continues{throttle}. The same command follows it again; `chronik partition cancel` cancels it.",
                ExitCodes.Interrupted);
        }
    }
}
