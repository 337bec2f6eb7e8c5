using System.CommandLine;
using Chronik.Admin;

namespace Chronik.Cli;

/// <summary><c>chronik client-metrics</c>: chooses the metrics that clients send to the brokers.</summary>
internal static class ClientMetricsCommands
{
    public static Command Create(Runner run) => new("client-metrics", "Chooses the metrics that clients send to the brokers")
    {
        List(run), Set(run), Delete(run),
    };

    private static Argument<string> Name() => new("NAME") { Description = "The name of the subscription" };

    private static Command List(Runner run)
    {
        Command command = new("list", "Lists the subscriptions");
        run.SetAction(command, async session =>
        {
            List<SubscriptionRow> all = [];
            foreach (string name in await MetricsSubscriptions.NamesAsync(session.Cluster))
                all.Add(await MetricsSubscriptions.ReadAsync(session.Cluster, name));
            if (all.Count == 0 && Nothing.TrySay(session, "There is no subscription. `chronik client-metrics set` adds one.")) return;
            session.PrintResult(all, OperatorJson.Default.IReadOnlyListSubscriptionRow, rows =>
            {
                Table table = new("NAME", "METRICS", "INTERVAL MS", "MATCH");
                foreach (SubscriptionRow row in rows) table.Add(row.Name, row.Metrics, $"{row.IntervalMs}", row.Match);
                return table;
            });
        });
        return command;
    }

    private static Command Set(Runner run)
    {
        Argument<string> name = Name();
        Option<string[]> metrics = new("--metrics")
        {
            Description = "The beginning of the metrics' names, such as org.apache.kafka.producer., or * for all; may be repeated",
            HelpName = "PREFIX",
        };
        Option<string> interval = new("--interval") { Description = "How often clients send them, such as 1m (5m)", HelpName = "TIME" };
        Option<string[]> match = new("--match")
        {
            Description = "Only some clients, such as client_id=shop-.*; may be repeated",
            HelpName = "KEY=PATTERN",
        };
        Command command = new("set", "Creates a subscription, or changes the given parts of one") { name, metrics, interval, match };
        run.SetAction(command, async session =>
        {
            string subscription = session.Get(name);
            List<(string Name, string? Value)> changes = [];
            if (session.Get(metrics) is { Length: > 0 } prefixes) changes.Add((MetricsSubscriptions.Metrics, string.Join(',', prefixes)));
            else if (!await ExistsAsync(session, subscription))
                throw new CommandException($"{subscription} is new, and needs --metrics", ExitCodes.Usage);
            if (session.Get(interval) is { } time) changes.Add((MetricsSubscriptions.Interval, time));
            if (session.Get(match) is { Length: > 0 } patterns) changes.Add((MetricsSubscriptions.Match, string.Join(',', patterns)));
            if (changes.Count == 0) throw new CommandException("name a change: --metrics, --interval or --match", ExitCodes.Usage);
            await MetricsSubscriptions.Of(subscription).AlterAsync(session.Cluster, changes);
            session.PrintSuccess($"{subscription} is set");
        });
        return command;
    }

    private static Command Delete(Runner run)
    {
        Argument<string> name = Name();
        Command command = new("delete", "Deletes a subscription") { name, run.Yes };
        run.SetAction(command, async session =>
        {
            string subscription = session.Get(name);
            if (!await ExistsAsync(session, subscription))
                throw new CommandException($"{subscription}: there is no such subscription. `chronik client-metrics list` shows all.");
            session.Confirm($"Delete the subscription {subscription}?");
            await MetricsSubscriptions.DeleteAsync(session.Cluster, subscription);
            session.PrintSuccess($"{subscription} is deleted");
        });
        return command;
    }

    private static async Task<bool> ExistsAsync(Session session, string name) =>
        (await MetricsSubscriptions.NamesAsync(session.Cluster)).Contains(name);
}
