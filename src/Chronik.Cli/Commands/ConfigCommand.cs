using System.CommandLine;
using Chronik.Clients;

namespace Chronik.Cli;

/// <summary><c>chronik topic config</c>: shows and changes the settings of a topic.</summary>
internal static class ConfigCommand
{
    public static Command Create(Runner run)
    {
        Argument<string> topic = run.Topic<string>("TOPIC");
        Argument<string[]> changes = new("KEY=VALUE")
        {
            Description = "Settings to change; without any, all are shown",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<string[]> resets = new("--reset")
        {
            Description = "A setting to reset to its default; may be repeated",
            HelpName = "KEY",
        };
        Command command = new("config", "Shows the settings of a topic, or changes some") { topic, changes, resets };
        run.Set(command, async session =>
        {
            string name = session.Get(topic);
            List<(string Name, string? Value)> wanted =
            [
                .. session.Get(changes).Select(Split).Select(pair => (pair.Name, (string?)pair.Value)),
                .. (session.Get(resets) ?? []).Select(key => (key, (string?)null)),
            ];
            if (wanted.Count > 0) await TopicSettings.AlterAsync(session.Cluster, name, wanted);
            IReadOnlyList<SettingRow> settings = await TopicSettings.ReadAsync(session.Cluster, name);
            if (wanted.Count > 0) settings = [.. settings.Where(setting => wanted.Any(one => one.Name == setting.Name))];
            session.Show(settings, Json.Default.IReadOnlyListSettingRow, rows =>
            {
                Table table = new("SETTING", "VALUE", "FROM");
                foreach (SettingRow row in rows) table.Add(row.Name, row.Value ?? "(secret)", row.Source);
                return table;
            });
        });
        return command;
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
}
