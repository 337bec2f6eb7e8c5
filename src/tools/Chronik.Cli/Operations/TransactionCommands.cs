using System.CommandLine;
using Chronik.Admin;

namespace Chronik.Cli;

/// <summary><c>chronik transaction</c>: shows open transactions, and aborts them.</summary>
internal static class TransactionCommands
{
    private const string AbortForms = "transaction abort needs an ID, or --topic, --partition and --producer-id of a hanging transaction";

    public static Command Create(Runner run) =>
        new("transaction", "Shows and aborts open transactions, which hold up consumers of committed records")
        {
            List(run), Describe(run), Abort(run),
        };

    private static Command List(Runner run)
    {
        Option<bool> all = new("--all") { Description = "Also the producers whose last transaction has ended" };
        Option<bool> hanging = new("--hanging") { Description = "Search all partitions for open transactions that no coordinator knows" };
        Command command = new("list", "Lists the open transactions, the oldest first") { all, hanging };
        run.SetAction(command, async session =>
        {
            if (session.Get(all) && session.Get(hanging)) throw new CommandException("use --all or --hanging, not both", ExitCodes.Usage);
            if (session.Get(hanging)) Show(session, await HangingTransactions.FindAsync(session.Cluster, null));
            else Show(session, await KnownTransactions.ListAsync(session.Cluster, session.Get(all)));
        });
        return command;
    }

    private static Command Describe(Runner run)
    {
        Argument<string> id = new("ID") { Description = "The producer's transactional.id" };
        Command command = new("describe", "Shows a producer's transaction, and the partitions that it has written to") { id };
        run.SetAction(command, async session =>
        {
            TransactionDetails one = await KnownTransactions.DescribeAsync(session.Cluster, session.Get(id));
            session.PrintResult([one], OperatorJson.Default.IReadOnlyListTransactionDetails, _ =>
            {
                Table table = new("ID", "STATE", "AGE", "TIMEOUT", "PRODUCER", "EPOCH", "PARTITIONS");
                string timeout = Duration(session, TimeSpan.FromMilliseconds(one.TimeoutMs));
                string partitions = one.Partitions.Count > 0 ? string.Join(',', one.Partitions) : "-";
                table.Add(one.Id, one.State, Age(session, one.Began), timeout, $"{one.ProducerId}", $"{one.ProducerEpoch}", partitions);
                return table;
            });
        });
        return command;
    }

    private static Command Abort(Runner run)
    {
        Argument<string?> id = new("ID") { Description = "The producer's transactional.id", Arity = ArgumentArity.ZeroOrOne };
        Option<string> topic = new("--topic", "-t") { Description = "The topic of a hanging transaction", HelpName = "TOPIC" };
        Option<string> partition = new("--partition", "-p") { Description = "Its partition", HelpName = "N" };
        Option<string> producer = new("--producer-id") { Description = "Its producer, as `list --hanging` shows it", HelpName = "N" };
        Command command = new("abort", "Aborts a transaction. Its producer is refused until it starts again")
        {
            id, topic, partition, producer, run.Yes,
        };
        run.SetAction(command, session => (session.Get(id), session.Get(topic), session.Get(partition), session.Get(producer)) switch
        {
            ({ } name, null, null, null) => AbortAsync(session, name),
            (null, { } name, { } number, { } producerId) => AbortHangingAsync(
                session, name, WholeNumbers.ParsePartition(number), WholeNumbers.Read(producerId, "the id of a producer", long.MaxValue)),
            _ => throw new CommandException(AbortForms, ExitCodes.Usage),
        });
        return command;
    }

    private static async Task AbortAsync(Session session, string id)
    {
        session.Confirm($"Abort the transaction of {id}, and stop its producer?");
        await KnownTransactions.AbortAsync(session.Cluster, await KnownTransactions.DescribeAsync(session.Cluster, id));
        session.PrintSuccess($"the transaction of {id} is aborted");
    }

    // Only a hanging transaction may be aborted in one partition. A coordinator could still commit any other one in its other partitions.
    private static async Task AbortHangingAsync(Session session, string topic, int partition, long producer)
    {
        string subject = $"transaction of producer {producer} in {topic}-{partition}";
        session.Confirm($"Abort the {subject}?");
        HangingTransaction hanging = (await HangingTransactions.FindAsync(session.Cluster, topic))
            .FirstOrDefault(one => one.Partition == partition && one.ProducerId == producer)
            ?? throw new CommandException($"there is no hanging {subject}. If `chronik transaction list` shows it, abort it by its ID.");
        await HangingTransactions.AbortAsync(session.Cluster, hanging);
        session.PrintSuccess($"the {subject} is aborted");
    }

    private static void Show(Session session, IReadOnlyList<TransactionDetails> transactions)
    {
        if (transactions.Count == 0 && Nothing.TrySay(session, "No transaction is open. --hanging searches the partitions, too.")) return;
        session.PrintResult(transactions, OperatorJson.Default.IReadOnlyListTransactionDetails, rows =>
        {
            Table table = new("ID", "STATE", "AGE", "PRODUCER", "TOPICS");
            foreach (TransactionDetails row in rows)
            {
                string topics = row.Partitions.Count > 0 ? string.Join(',', row.Partitions.Select(one => one.Topic).Distinct()) : "-";
                table.Add(row.Id, row.State, Age(session, row.Began), $"{row.ProducerId}", topics);
            }

            return table;
        });
    }

    private static void Show(Session session, IReadOnlyList<HangingTransaction> transactions)
    {
        if (transactions.Count == 0 && Nothing.TrySay(session, "No transaction hangs.")) return;
        session.PrintResult(transactions, OperatorJson.Default.IReadOnlyListHangingTransaction, rows =>
        {
            Table table = new("TOPIC", "PARTITION", "PRODUCER", "OFFSET", "IDLE");
            foreach (HangingTransaction row in rows)
                table.Add(row.Topic, $"{row.Partition}", $"{row.ProducerId}", $"{row.StartOffset}", Age(session, row.LastWrite));
            return table;
        });
    }

    private static string Age(Session session, DateTimeOffset? since) =>
        since is { } time ? Duration(session, DateTimeOffset.UtcNow - time) : "-";

    /// <summary>With a unit for people, and in seconds for programs.</summary>
    private static string Duration(Session session, TimeSpan span)
    {
        long seconds = Math.Max(0, (long)span.TotalSeconds);
        return session.Terminal.IsOutputRead ? Words.Duration(TimeSpan.FromSeconds(seconds)) : $"{seconds}";
    }
}
