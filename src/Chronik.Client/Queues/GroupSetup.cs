using Chronik.Metadata;
using Chronik.Model;
using static Chronik.Model.QueueKeys;

namespace Chronik.Client;

/// <summary>
/// Gives a queue's group the settings without which it would skip or drop jobs, or run aborted ones. A setting that the group has stays,
/// because an operator may have chosen it. Many workers may do this at once.
/// </summary>
/// <param name="own">The application's settings, which replace the defaults.</param>
/// <param name="user">For the commands in an error; null without a login.</param>
internal sealed class GroupSetup(string topic, string group, IDictionary<string, string> own, string? user, Action<string> warn)
{
    private const int LetterPartitions = 1;

    private static readonly Dictionary<string, string> LetterTopicSettings = new() { [TakesLetters] = "true" };

    private readonly SettingsOwner _group = new(ConfigResourceKind.Group, group);

    /// <summary>Null without OrderByKey. The member adds these settings itself, but the commands in an error must include them.</summary>
    public GroupOrder? Order { get; init; }

    /// <exception cref="ClientException">The broker refuses. Without a permission, the message has the commands to run.</exception>
    public async Task ApplyAsync(KafkaCluster cluster)
    {
        IReadOnlyList<SettingRow> known = await ReadAsync(cluster);
        if (Order is not null) await Order.RequirePossibleAsync(cluster, known);
        await AddMissingAsync(cluster, known);
        if (!OwnIn(known).ContainsKey(Isolation) && !own.ContainsKey(Isolation)) await AddIsolationOrWarnAsync(cluster, known);

        // The coordinator chooses the group's start when the first worker joins, so it must know the settings by then.
        await _group.WaitForCoordinatorAsync(cluster, Reset);
    }

    private async Task AddIsolationOrWarnAsync(KafkaCluster cluster, IReadOnlyList<SettingRow> known)
    {
        string effect = $"The group {group} also gets records of aborted transactions, because";
        string command = GroupIsolation.CommandFor(group);
        if (known.All(row => row.Name != Isolation))
            warn($"{effect} the brokers do not know {Isolation}. With newer ones, run: {command}");
        else if (await GroupIsolation.TryAddAsync(cluster, _group) is not KafkaError.None and var refusal)
            warn($"{effect} this user cannot add {Isolation} ({refusal}). Let an administrator run: {command}");
    }

    private async Task AddMissingAsync(KafkaCluster cluster, IReadOnlyList<SettingRow> known)
    {
        Dictionary<string, string?> present = OwnIn(known);
        WarnOfOtherValues(present);
        Dictionary<string, string> missing = MissingBeside(present);
        if (missing.Count == 0) return;
        RequireKnown(missing.Keys, [.. known.Select(row => row.Name)]);
        try
        {
            // The topic comes first: once the group names it, no later start creates it.
            if (LetterTopicIn(missing) is { } letters) await PrepareLetterTopicAsync(cluster, letters);
            await _group.AlterAsync(cluster, missing.Select(setting => (setting.Key, (string?)setting.Value)));
        }
        catch (ClientException e) when (IsDenied(e))
        {
            throw new ClientException(
                $"The group {group} lacks settings, and this user may not add them ({e.Error}). Let an administrator run:"
                + CommandsFor(missing, known));
        }
    }

    private static bool IsDenied(ClientException e) =>
        e.Error is KafkaError.GroupAuthorizationFailed or KafkaError.TopicAuthorizationFailed;

    private static string? LetterTopicIn(Dictionary<string, string> settings) =>
        settings.GetValueOrDefault(LetterTopic) is { Length: > 0 } name ? name : null;

    private static string OnNewLine(string command) => $"{Environment.NewLine}  {command}";

    private static async Task PrepareLetterTopicAsync(KafkaCluster cluster, string name)
    {
        if (!await StartTopics.ExistsAsync(cluster, name))
        {
            await StartTopics.CreateAsync(cluster, name, LetterPartitions, LetterTopicSettings);
        }
        else if (await RefusesLettersAsync(cluster, name))
        {
            string command = ShellCommand.LineWithName(["topic", "config"], name, $"{TakesLetters}=true");
            throw new ClientException(
                $"{name} takes no dead letters. Name another topic in GroupSettings, or run:{OnNewLine(command)}");
        }
    }

    private static async Task<bool> RefusesLettersAsync(KafkaCluster cluster, string name)
    {
        try
        {
            IReadOnlyList<SettingRow> settings = await TopicSettings.ReadAsync(cluster, name);
            return !settings.Any(row => row.Name == TakesLetters && SettingSpelling.AreSame(row.Name, "true", row.Value));
        }
        catch (ClientException e) when (IsDenied(e))
        {
            return false; // If the topic refuses, the letters wait, and the broker says why.
        }
    }

    private async Task<IReadOnlyList<SettingRow>> ReadAsync(KafkaCluster cluster)
    {
        try
        {
            return await _group.ReadAsync(cluster);
        }
        catch (ClientException e) when (IsDenied(e))
        {
            string allow = GroupCommandLines.AllowReading(group, user);
            throw new ClientException(
                $"This user may not read the settings of the group {group}. Let an administrator run:{OnNewLine(allow)}"
                + $"{Environment.NewLine}If the group is new, also:{CommandsFor(MissingBeside([]), known: [])}");
        }
    }

    private Dictionary<string, string?> OwnIn(IReadOnlyList<SettingRow> rows) =>
        rows.Where(row => row.Source == _group.OwnSource).ToDictionary(row => row.Name, row => row.Value);

    private Dictionary<string, string> MissingBeside(Dictionary<string, string?> present)
    {
        Dictionary<string, string> wanted = new(own);
        wanted.TryAdd(Reset, "earliest");
        wanted.TryAdd(Backoff, "1000");
        wanted.TryAdd(LetterTopic, $"dlq.{topic}");
        foreach (string name in present.Keys) wanted.Remove(name);

        // Copies stay off for a dead-letter topic that an operator has named: its readers may not be allowed to see the records.
        if (LetterTopicIn(wanted) is not null && !present.ContainsKey(LetterCopies)) wanted.TryAdd(LetterCopies, "true");
        return wanted;
    }

    private void WarnOfOtherValues(Dictionary<string, string?> present)
    {
        foreach ((string name, string value) in own)
        {
            if (present.TryGetValue(name, out string? kept) && !SettingSpelling.AreSame(name, value, kept))
                warn($"The group {group} keeps {name}={kept}. To apply GroupSettings, run: {CommandFor([new(name, value)])}");
        }
    }

    private void RequireKnown(IEnumerable<string> names, string[] known)
    {
        if (names.Except(known).FirstOrDefault() is not { } unknown) return;
        throw new ClientException(own.ContainsKey(unknown)
            ? $"GroupSettings names {unknown}, which the brokers do not know{Nearest.Question(unknown, known)}"
            : $"The brokers do not know the setting {unknown}. Configure the group {group} yourself, and set ConfigureGroup = false.");
    }

    private string CommandsFor(Dictionary<string, string> missing, IReadOnlyList<SettingRow> known)
    {
        Dictionary<string, string> settings = new(missing);
        if (!OwnIn(known).ContainsKey(Isolation)) settings.TryAdd(Isolation, ReadCommitted);
        foreach ((string name, string? value) in Order?.MissingIn(known) ?? []) settings.TryAdd(name, value!);
        string configure = OnNewLine(CommandFor(settings));
        if (LetterTopicIn(settings) is not { } letters) return configure;
        return OnNewLine(StartTopics.CommandFor(letters, LetterPartitions, LetterTopicSettings)) + configure;
    }

    private string CommandFor(IEnumerable<KeyValuePair<string, string>> settings) =>
        GroupCommandLines.Configure(group, settings.Select(setting => (setting.Key, (string?)setting.Value)));
}
