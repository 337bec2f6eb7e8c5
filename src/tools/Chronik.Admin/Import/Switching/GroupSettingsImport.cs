using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Admin;

/// <summary>Gives a group the settings that it has of its own at the source. A setting that it has here stays.</summary>
internal sealed class GroupSettingsImport(ImportClusters clusters, string group, Action<string> note)
{
    private readonly SettingsOwner _owner = new(ConfigResourceKind.Group, group);

    /// <exception cref="ClientException">A setting cannot come along. Then none is copied.</exception>
    public async Task RunAsync(bool isShared)
    {
        Dictionary<string, string> atSource = OwnIn(await ReadSourceAsync(isShared));
        if (atSource.Count == 0) return;
        Dictionary<string, string> missing = FindMissing(atSource, await _owner.ReadAsync(clusters.Target));
        if (missing.Count == 0) return;
        foreach (string letters in ConfigValues.List(missing.GetValueOrDefault(QueueKeys.LetterTopic, "")))
            await RequireLetterTopicAsync(letters);
        string text = string.Join(' ', missing.Select(setting => $"{setting.Key}={setting.Value}"));
        try
        {
            await _owner.AlterAsync(clusters.Target, missing.Select(setting => (setting.Key, (string?)setting.Value)));
        }
        catch (ClientException e) when (e.Error != KafkaError.None && !e.Error.IsRetriable())
        {
            throw new ClientException($"{e.Message} So the group cannot get its settings: {text}. "
                + "A value that you give it here with `chronik group config` stays.");
        }

        await _owner.WaitForCoordinatorAsync(clusters.Target, missing.Keys.First());
        note($"{group} has got these settings: {text}");
    }

    private Dictionary<string, string> OwnIn(IEnumerable<SettingRow> rows) =>
        rows.Where(row => row.Source == _owner.OwnSource && row.Value is not null).ToDictionary(row => row.Name, row => row.Value!);

    private Dictionary<string, string> FindMissing(Dictionary<string, string> atSource, IReadOnlyList<SettingRow> here)
    {
        Dictionary<string, string> own = OwnIn(here);
        Dictionary<string, string> missing = [];
        foreach ((string name, string value) in atSource)
        {
            if (own.TryGetValue(name, out string? kept))
            {
                if (kept != value) note($"{group} keeps {name}={kept}. At the source it has {value}");
            }
            else if (here.Any(row => row.Name == name))
            {
                missing[name] = value;
            }
            else
            {
                note($"{group}: {name}={value} is not copied, because Chronik has no such setting");
            }
        }

        // The readers of another dead-letter topic may not be allowed to see the records.
        if (own.TryGetValue(QueueKeys.LetterTopic, out string? letters) && letters != atSource.GetValueOrDefault(QueueKeys.LetterTopic))
            missing.Remove(QueueKeys.LetterCopies);
        return missing;
    }

    private async Task<IReadOnlyList<SettingRow>> ReadSourceAsync(bool isShared)
    {
        // Groups have settings since Kafka 4.0. A broker without the newer kinds of groups may not understand the question at all.
        ClientConnection broker = await clusters.Source.AnyBrokerAsync();
        if (!isShared && !await broker.ServesAsync(ApiKey.ConsumerGroupHeartbeat, version: 0)) return [];
        try
        {
            return await _owner.ReadAsync(clusters.Source);
        }
        catch (ClientException e) when (!isShared && e.Error == KafkaError.InvalidRequest)
        {
            return []; // Kafka 3.7 to 3.9 may have such groups, but no settings for them.
        }
        catch (ClientException e) when (e.Error == KafkaError.GroupAuthorizationFailed)
        {
            // Only the settings of a share group decide which records the group gets.
            string cause = $"{group}: the source does not show its settings. The user needs DescribeConfigs on the group there";
            if (isShared) throw new ClientException($"{cause}.");
            note($"{cause}. The group moves without them");
            return [];
        }
    }

    private async Task RequireLetterTopicAsync(string name)
    {
        if ((await clusters.DescribeCopiesAsync([name])).GetValueOrDefault(name) is not { } topic)
        {
            throw new ClientException($"{group} has {QueueKeys.LetterTopic}={name}, and this cluster shows no such topic. "
                + $"Copy it first: {ShellCommand.Line(["import", "run", name])}");
        }

        if (topic.ImportSource is not null)
            note($"the dead letters of {group} wait until their topic is finished: {ShellCommand.Line(["import", "finish", name])}");
    }
}
