using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using static Chronik.Model.QueueKeys;

namespace Chronik.Client;

/// <summary>
/// Gives a queue's group the settings without which it would skip or drop jobs, or run aborted ones. A setting that the group has stays,
/// because an operator may have chosen it. Many workers may do this at once.
/// </summary>
internal sealed class GroupSetup(ShareOptions queue, Action<string> warn)
{
    private const int LetterPartitions = 1;
    private const string LetterPrefix = "dlq.";
    private const short OffsetsVersion = 0;

    private static readonly RequestVersions CommitsVersions = new(2, 7);
    private static readonly Dictionary<string, string> LetterTopicSettings = new() { [TakesLetters] = "true" };

    private readonly SettingsOwner _group = new(ConfigResourceKind.Group, queue.Group);

    private string OwnLetterTopic => LetterPrefix + queue.Topic;

    /// <returns>Whether the group has recorded the worker's type. See <see cref="GroupType"/>.</returns>
    /// <exception cref="ClientException">The broker refuses. Without a permission, the message has the commands to run.</exception>
    public async Task<bool> ApplyAsync(KafkaCluster cluster)
    {
        // A misspelt topic must not leave settings and a topic for letters behind.
        await (queue.CreateTopic?.Invoke(cluster) ?? cluster.TopicAsync(queue.Topic));
        IReadOnlyList<SettingRow> known = await ReadAsync(cluster);
        if (queue.ConfiguresGroup && !OwnIn(known).ContainsKey(Reset)) await RefuseConsumerGroupAsync(cluster);
        if (queue is { ConfiguresGroup: true, Order: { } order }) await order.RequirePossibleAsync(cluster, known);
        bool isTypeRecorded = await new GroupType(queue).RequireAsync(cluster, known);
        if (queue.ConfiguresGroup) await AddMissingAsync(cluster, known, knowsLists: isTypeRecorded);
        if (queue.Order is not null) await queue.Order.RequireAsync(cluster, warn);
        return isTypeRecorded;
    }

    /// <summary>Joining would fail too, but only after the group has got the settings of a queue.</summary>
    private async Task RefuseConsumerGroupAsync(KafkaCluster cluster)
    {
        OffsetFetchRequest request = new() { GroupId = queue.Group, Topics = null };
        OffsetFetchResponse answer = await cluster.AskCoordinatorAsync(
            queue.Group, request, CommitsVersions, one => UnlessUnknownGroup(one.ErrorCode));
        if (answer.Topics.Count > 0) throw ShareGroupMember.OtherKindOf(queue.Group);
    }

    private static short UnlessUnknownGroup(short error) => (KafkaError)error == KafkaError.GroupIdNotFound ? (short)0 : error;

    private async Task AddMissingAsync(KafkaCluster cluster, IReadOnlyList<SettingRow> known, bool knowsLists)
    {
        Dictionary<string, string?> present = OwnIn(known);
        WarnOfOtherValues(present);
        Dictionary<string, string> missing = MissingBeside(present);
        RemoveUnknown(missing, [.. known.Select(row => row.Name)]);
        string[] letterTopics = ItemsOf(present.GetValueOrDefault(LetterTopic));
        if (await HasOnlyLettersOfOthersAsync(cluster, letterTopics)) missing[LetterTopic] = $"{present[LetterTopic]},{OwnLetterTopic}";

        // Where the setting is a list, the workers of several topics may all add to it at once.
        bool appends = !queue.GroupSettings.ContainsKey(LetterTopic) && (letterTopics.Length > 0 || knowsLists);
        try
        {
            // The topic comes first: once the group names it, no later start creates it.
            foreach (string letters in LetterTopicsIn(missing).Except(letterTopics)) await PrepareLetterTopicAsync(cluster, letters);
            if (missing.Count > 0) await _group.AlterAsync(cluster, missing.Select(ChangeOf));
        }
        catch (ClientException e) when (e.IsDenied)
        {
            throw new ClientException(
                $"The group {queue.Group} lacks settings, and this user may not add them ({e.Error}). Let an administrator run:"
                + CommandsFor(missing, known));
        }

        // The coordinator chooses the group's start when the first worker joins, so it must know the settings by then.
        await _group.WaitForCoordinatorAsync(cluster, missing.Keys.FirstOrDefault(name => name != LetterTopic) ?? Reset);

        ConfigChange ChangeOf(KeyValuePair<string, string> setting) => setting.Key == LetterTopic && appends
            ? new(LetterTopic, ConfigOperation.Append, OwnLetterTopic)
            : new(setting.Key, ConfigOperation.Set, Amounts.ToBrokerValue(setting.Key, setting.Value));
    }

    /// <summary>True if each topic for letters is named after another topic that the group reads. Any other name was chosen.</summary>
    private async Task<bool> HasOnlyLettersOfOthersAsync(KafkaCluster cluster, string[] letterTopics)
    {
        if (letterTopics.Length == 0 || letterTopics.Contains(OwnLetterTopic) || queue.GroupSettings.ContainsKey(LetterTopic)) return false;
        DescribeShareGroupOffsetsRequest request = new() { Groups = [new() { GroupId = queue.Group, Topics = null }] };
        DescribeShareGroupOffsetsResponse begun = await cluster.AskCoordinatorAsync(
            queue.Group, request, OffsetsVersion, answer => UnlessUnknownGroup(answer.Groups[0].ErrorCode));

        // A worker records its type before it names its letters, and has offsets only later.
        IEnumerable<string> topics = GroupType.TopicsIn(await _group.ReadAsync(cluster))
            .Concat(begun.Groups[0].Topics.Select(topic => topic.TopicName));
        return !letterTopics.Except(topics.Select(topic => LetterPrefix + topic)).Any();
    }

    private static string[] LetterTopicsIn(Dictionary<string, string> settings) => ItemsOf(settings.GetValueOrDefault(LetterTopic));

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
                $"{name} takes no dead letters. Name another topic in the group's {LetterTopic}, or run:{OnNewLine(command)}");
        }
    }

    private static async Task<bool> RefusesLettersAsync(KafkaCluster cluster, string name)
    {
        try
        {
            IReadOnlyList<SettingRow> settings = await TopicSettings.ReadAsync(cluster, name);
            return !settings.Any(row => row.Name == TakesLetters && SettingSpelling.AreSame(row.Name, "true", row.Value));
        }
        catch (ClientException e) when (e.IsDenied)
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
        catch (ClientException e) when (e.IsDenied)
        {
            if (!queue.ConfiguresGroup) return [];
            string allow = GroupCommandLines.AllowReading(queue.Group, queue.User);
            throw new ClientException(
                $"This user may not read the settings of the group {queue.Group}. Let an administrator run:{OnNewLine(allow)}"
                + $"{Environment.NewLine}If the group is new, also:{CommandsFor(MissingBeside([]), known: [])}");
        }
    }

    private Dictionary<string, string?> OwnIn(IReadOnlyList<SettingRow> rows) =>
        rows.Where(row => row.Source == _group.OwnSource).ToDictionary(row => row.Name, row => row.Value);

    private Dictionary<string, string> MissingBeside(Dictionary<string, string?> present)
    {
        Dictionary<string, string> wanted = new(queue.GroupSettings);
        wanted.TryAdd(Reset, "earliest");
        wanted.TryAdd(Backoff, "1000");
        wanted.TryAdd(LetterTopic, OwnLetterTopic);
        wanted.TryAdd(Isolation, ReadCommitted);
        foreach (string name in present.Keys) wanted.Remove(name);

        // Copies stay off for a dead-letter topic that an operator has named: its readers may not be allowed to see the records.
        if (LetterTopicsIn(wanted).Length > 0 && !present.ContainsKey(LetterCopies)) wanted.TryAdd(LetterCopies, "true");
        return wanted;
    }

    private void WarnOfOtherValues(Dictionary<string, string?> present)
    {
        foreach ((string name, string value) in queue.GroupSettings)
        {
            if (present.TryGetValue(name, out string? kept) && !SettingSpelling.AreSame(name, value, kept))
                warn($"The group {queue.Group} keeps {name}={kept}. To apply GroupSettings, run: {CommandFor([new(name, value)])}");
        }
    }

    /// <summary>Apache Kafka has neither pauses nor letters. A handler runs there only if the application accepts that.</summary>
    private void RemoveUnknown(Dictionary<string, string> missing, string[] known)
    {
        foreach (string name in missing.Keys.Except(known).ToList())
        {
            missing.Remove(name, out string? value);
            if (name is Backoff or LetterTopic or LetterCopies && (!queue.GroupSettings.ContainsKey(name) || value == ""))
            {
                if (name != LetterTopic || value == "" || !queue.HasHandler) continue;
                throw new ClientException(
                    $"The brokers keep no dead letters, so {queue.Group} would drop its failed jobs. Only Chronik keeps them. "
                    + $"To accept that, set GroupSettings[\"{LetterTopic}\"] = \"\".");
            }

            throw new ClientException(queue.GroupSettings.ContainsKey(name)
                ? $"GroupSettings names {name}, which the brokers do not know{Nearest.Question(name, known)}"
                : $"The brokers do not know the setting {name}. Configure {queue.Group} yourself, and set ConfigureGroup = false.");
        }
    }

    private string CommandsFor(Dictionary<string, string> missing, IReadOnlyList<SettingRow> known)
    {
        Dictionary<string, string> settings = new(missing);
        foreach ((string name, string? value) in queue.Order?.MissingIn(known) ?? []) settings.TryAdd(name, value!);
        return string.Concat(LetterTopicsIn(settings).Select(name => StartTopics.CommandFor(name, LetterPartitions, LetterTopicSettings))
            .Append(CommandFor(settings)).Select(OnNewLine));
    }

    private string CommandFor(IEnumerable<KeyValuePair<string, string>> settings) =>
        GroupCommandLines.Configure(queue.Group, settings.Select(setting => (setting.Key, (string?)setting.Value)));
}
