using System.CommandLine;
using System.Globalization;
using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary><c>chronik quota</c>: lists, sets and deletes the limits of clients.</summary>
internal static class QuotaCommands
{
    private const string Form = "a quota is given as KEY=VALUE, such as producer_byte_rate=1MB";

    public static Command Create(Runner run) => new("quota", "Lists, sets and deletes the limits of users, clients and addresses")
    {
        List(run), Set(run), Delete(run),
    };

    private static Command List(Runner run)
    {
        Command command = new("list", "Lists all quotas");
        run.SetAction(command, async session => Show(session, await QuotaChanges.ListAsync(session.Cluster)));
        return command;
    }

    private static Command Set(Runner run)
    {
        Argument<string[]> limits = new("KEY=VALUE")
        {
            Description = $"A limit, such as producer_byte_rate=1MB. The keys: {string.Join(", ", QuotaChanges.Keys)}",
            Arity = ArgumentArity.OneOrMore,
        };
        QuotaOptions options = new();
        Command command = new("set", "Sets limits. Each broker counts for itself, per second.") { limits };
        run.SetAction(options.AddTo(command), async session =>
        {
            QuotaEntity entity = options.Read(session);
            QuotaChange[] changes =
            [
                .. session.Get(limits).Select(text => ConfigCommand.Split(text, Form))
                    .Select(limit => QuotaChanges.Parse(entity, limit.Name, limit.Value)),
            ];
            await QuotaChanges.AlterAsync(session.Cluster, entity, changes);
            Show(session, changes.Select(change => new QuotaLimit(entity, change.Key, change.Value!.Value)));
        });
        return command;
    }

    private static Command Delete(Runner run)
    {
        Argument<string[]> keys = new("KEY") { Description = "The limits to delete; without any, all", Arity = ArgumentArity.ZeroOrMore };
        QuotaOptions options = new();
        Command command = new("delete", "Deletes limits") { keys, run.Yes };
        run.SetAction(options.AddTo(command), async session =>
        {
            QuotaEntity entity = options.Read(session);
            string[] named = [.. session.Get(keys).Distinct().Select(key => QuotaChanges.Parse(entity, key, null).Key)];
            string[] set = [.. (await QuotaChanges.ListAsync(session.Cluster)).Where(one => one.Entity == entity).Select(one => one.Key)];
            if (set.Length == 0) throw new CommandException($"{entity} has no quota. `chronik quota list` shows all quotas.");
            if (named.Except(set).FirstOrDefault() is { } missing)
                throw new CommandException($"{entity} has no {missing}, but {string.Join(", ", set)}");
            string[] deleted = named.Length > 0 ? named : set;
            session.Confirm($"Delete {string.Join(", ", deleted)} of {entity}?");
            await QuotaChanges.AlterAsync(session.Cluster, entity, deleted.Select(key => new QuotaChange(key, null)));
            foreach (string key in deleted) session.PrintSuccess($"{key} of {entity} is deleted");
        });
        return command;
    }

    private static void Show(Session session, IEnumerable<QuotaLimit> limits)
    {
        IReadOnlyList<LimitRow> rows =
            [.. limits.Select(one => new LimitRow(one.Entity.User, one.Entity.ClientId, one.Entity.Address, one.Key, one.Value))];
        Table table = new("USER", "CLIENT", "IP", "QUOTA", "VALUE");
        foreach (LimitRow row in rows)
            table.Add(Cell(row.User), Cell(row.Client), Cell(row.Ip), row.Key, row.Value.ToString(CultureInfo.InvariantCulture));
        session.PrintResult(rows, AccessJson.Default.IReadOnlyListLimitRow, _ => table);
    }

    private static string Cell(string? name) => name switch
    {
        null => "-",
        QuotaEntity.Default => "(default)",
        _ => name,
    };
}
