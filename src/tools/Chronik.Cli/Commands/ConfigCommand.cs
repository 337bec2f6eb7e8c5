using System.CommandLine;
using System.Diagnostics;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary><c>chronik topic config</c>, <c>group config</c> and <c>cluster config</c>: show and change settings.</summary>
internal static class ConfigCommand
{
    private static readonly TimeSpan PropagationTimeout = TimeSpan.FromSeconds(1);

    public static Command Create(Runner run)
    {
        Argument<string> topic = run.TopicArgument<string>("TOPIC");
        Command command = new("config", "Shows the settings of a topic, or changes some") { topic };
        return WithSettings(run, command, session => TopicSettings.Of(session.Get(topic)));
    }

    public static Command OfGroup(Runner run)
    {
        Argument<string> group = run.GroupArgument<string>("GROUP");
        Command command = new("config", "Shows the settings of a group, or changes some; also before the group exists") { group };
        return WithSettings(run, command, session => new SettingsOwner(ConfigResourceKind.Group, session.Get(group)));
    }

    public static Command OfBrokers(Runner run)
    {
        Option<string> broker = new("--broker") { Description = "Only this broker, with its read-only settings", HelpName = "N" };
        Command command = new("config", "Shows the settings of all brokers, or changes some without a restart") { broker };
        return WithSettings(
            run, command, session => SettingsOwner.OfBroker(session.Get(broker) is { } id ? WholeNumbers.ParseBrokerId(id) : null));
    }

    /// <exception cref="CommandException">The text is not KEY=VALUE.</exception>
    public static (string Name, string Value) Split(string text) =>
        Split(text, "a setting is given as KEY=VALUE, such as retention.ms=3600000");

    /// <param name="text">A name and its value, separated by =.</param>
    /// <param name="form">The error message for a text without =.</param>
    /// <exception cref="CommandException">The text has no =.</exception>
    public static (string Name, string Value) Split(string text, string form)
    {
        int equals = text.IndexOf('=', StringComparison.Ordinal);
        return equals > 0
            ? (text[..equals], text[(equals + 1)..])
            : throw new CommandException($"{text}: {form}", ExitCodes.Usage);
    }

    private static Command WithSettings(Runner run, Command command, Func<Session, SettingsOwner> ownerOf)
    {
        Argument<string[]> changes = new("KEY=VALUE")
        {
            Description = "Settings to change, with units such as 7d or 1GB; without any, all are shown",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<string[]> resets = new("--reset")
        {
            Description = "A setting to reset to its default; may be repeated",
            HelpName = "KEY",
        };
        command.Add(changes);
        command.Add(resets);
        run.SetAction(command, async session =>
        {
            SettingsOwner owner = ownerOf(session);
            List<(string Name, string? Value)> wanted =
            [
                .. session.Get(changes).Select(Split).Select(pair => (pair.Name, (string?)pair.Value)),
                .. (session.Get(resets) ?? []).Select(key => (key, (string?)null)),
            ];
            IReadOnlyList<SettingRow> settings =
                wanted.Count > 0 ? await ChangeAsync(session, owner, wanted) : await ReadAsync(session, owner);
            session.PrintResult(settings, Json.Default.IReadOnlyListSettingRow, rows =>
            {
                Table table = new("SETTING", "VALUE", "FROM");
                foreach (SettingRow row in rows) table.Add(row.Name, row.IsSecret ? "(secret)" : row.Value ?? "", row.Source);
                return table;
            });
        });
        return command;
    }

    /// <returns>The changed settings. Waits for the new values: a broker learns them a moment after the controller.</returns>
    private static async Task<IReadOnlyList<SettingRow>> ChangeAsync(
        Session session, SettingsOwner owner, List<(string Name, string? Value)> wanted)
    {
        await owner.AlterAsync(session.Cluster, wanted);
        if (owner.Kind == ConfigResourceKind.Topic)
        {
            foreach (string warning in await StoppedDeliveries.WarningsAsync(session.Cluster, owner.Name, wanted))
                session.PrintNote(TerminalText.Escape(warning));
        }

        long changedAt = Stopwatch.GetTimestamp();
        while (true)
        {
            SettingRow[] rows = [.. (await ReadAsync(session, owner)).Where(row => wanted.Exists(one => one.Name == row.Name))];
            if (rows.All(ShowsChange) || Stopwatch.GetElapsedTime(changedAt) > PropagationTimeout) return rows;
            await Task.Delay(RetryTimeout.Backoff, session.Stop);
        }

        // A wanted value of null is a reset: the setting must then come from another source than its owner.
        bool ShowsChange(SettingRow row) => wanted.FindLast(one => one.Name == row.Name).Value is { } value
            ? row.Source == owner.OwnSource && row.Value == Amounts.ToBrokerValue(row.Name, value)
            : row.Source != owner.OwnSource;
    }

    // OfBroker(null) stands for the defaults of all brokers, and lists only the settings that were changed. So the other changeable
    // settings are read from the broker with the lowest id.
    private static async Task<IReadOnlyList<SettingRow>> ReadAsync(Session session, SettingsOwner owner)
    {
        IReadOnlyList<SettingRow> own = await owner.ReadAsync(session.Cluster);
        if (owner != SettingsOwner.OfBroker(null)) return own;
        SettingsOwner first = SettingsOwner.OfBroker((await session.Cluster.BrokerIdsAsync()).Min());
        IEnumerable<SettingRow> others =
            (await first.ReadAsync(session.Cluster)).Where(row => !row.IsReadOnly && row.Source != first.OwnSource);
        return [.. own.UnionBy(others, row => row.Name).OrderBy(row => row.Name, StringComparer.Ordinal)];
    }
}
