using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Admin;

/// <summary>Opens imported topics for producers, once the source is quiet and all of it is here. It may be repeated.</summary>
/// <param name="quiet">How long the source must not have grown.</param>
/// <param name="verify">Compares a compacted topic, whose copy may have missed a tombstone; null to skip that.</param>
internal sealed class ImportFinish(ImportClusters clusters, TimeSpan quiet, VerifyTopic? verify, Action<string> note)
{
    private const int SettingLengthMax = short.MaxValue; // Of a string in Kafka's protocol.

    private Dictionary<TopicPartition, long> _sourceEnds = [];

    /// <exception cref="ClientException">A topic is not ready. Then none is opened.</exception>
    public async Task RunAsync(IReadOnlyCollection<string> names)
    {
        IReadOnlyList<ImportStatus> topics = await ImportSurvey.ReadWithNextAsync(clusters, names);
        topics = await ImportSurvey.WaitAsync(clusters, topics, topic => topic.LacksPartitions ? 1 : 0, note);
        Deadline quietAt = Deadline.In(quiet);
        await RequireNoTransactionAsync(topics);
        _sourceEnds = topics.SelectMany(topic => topic.Partitions).ToDictionary(copy => copy.Name, copy => copy.SourceEnd);
        topics = await ImportSurvey.WaitAsync(clusters, topics, Missing, note);
        if (verify is not null)
        {
            ImportSurvey.ThrowIfAnyProblem(
                await ImportSurvey.VerifyAsync(topics, one => one.Topic is { IsImporting: true, IsCompacted: true }, verify));
        }

        GroupsHere groupsHere = await GroupsHere.ReadAsync(clusters, names, note);
        await Task.Delay(quietAt.Left, clusters.Stop);
        topics = await ImportSurvey.WaitAsync(clusters, await ImportSurvey.ReadAsync(clusters, names), Missing, note);
        groupsHere.Check(topics);
        ImportSurvey.ThrowIfAnyProblem(topics);
        foreach (ImportStatus topic in topics.Where(one => one.Topic.IsImporting)) await OpenAsync(topic);

        // All else comes afterwards, because producers wait for the opening, and a refused command must have moved no group.
        foreach (string warning in topics.SelectMany(topic => topic.Warnings()).Concat(groupsHere.Warnings(topics))) note(warning);
        foreach (string change in await SourceChanges.FindAsync(clusters, topics.Select(one => one.Topic))) note(change);
        foreach (SourceGroup group in await ListGroupsAsync(names)) await MoveAsync(group, topics);
    }

    /// <exception cref="ClientException">The source has grown.</exception>
    private long Missing(ImportStatus topic)
    {
        foreach (PartitionCopy copy in topic.Partitions)
        {
            long before = _sourceEnds.GetValueOrDefault(copy.Name);
            if (copy.SourceEnd == before) continue;
            throw new ClientException(
                $"{copy.Name}: the source still grows, from offset {before} to {copy.SourceEnd}. Stop its producers, or move them here.");
        }

        return topic.Partitions.Sum(copy => Math.Max(0, copy.SourceEnd - copy.End)) + (topic.LacksPartitions ? 1 : 0);
    }

    private async Task RequireNoTransactionAsync(IEnumerable<ImportStatus> topics)
    {
        if (topics.SelectMany(topic => topic.Unstable).FirstOrDefault() is not { } copy) return;
        string owner = await FindOwnerAsync(copy.Name) is { } found ? $" of {found}" : "";
        throw new ClientException(
            $"{copy.Name}: the source has an open transaction{owner}, from offset {copy.SourceStableEnd} on. "
            + "Let it end, or run `chronik transaction abort` there.");
    }

    /// <summary>Null if the source does not tell.</summary>
    private async Task<string?> FindOwnerAsync(TopicPartition name)
    {
        if (!await (await clusters.Source.AnyBrokerAsync()).ServesAsync(ApiKey.ListTransactions, version: 0)) return null;
        if ((await KnownTransactions.ListAsync(clusters.Source)).FirstOrDefault(one => one.Partitions.Contains(name)) is { } known)
            return $"producer {known.ProducerId} with the transactional.id {known.Id}";
        IReadOnlyList<HangingTransaction> unknown = await HangingTransactions.FindAsync(clusters.Source, name.Topic);
        return unknown.FirstOrDefault(one => one.Partition == name.Partition) is { } open ? $"producer {open.ProducerId}" : null;
    }

    private Task OpenAsync(ImportStatus topic) => clusters.Target.RetryAsync(topic.Topic.Name, async () =>
    {
        await TopicSettings.AlterAsync(clusters.Target, topic.Topic.Name, [(ImportConfigs.Source, null), .. NotesOf(topic)]);
        return (true, KafkaError.None);
    });

    /// <summary>Without the ends, <c>import status</c> falls back on the source's last records.</summary>
    private IEnumerable<(string Name, string? Value)> NotesOf(ImportStatus topic)
    {
        yield return (ImportConfigs.ExactAt, null);
        string ends = string.Join(',', topic.Partitions.Select(copy => copy.SourceEnd));
        if (ends.Length <= SettingLengthMax) yield return (ImportConfigs.Ends, ends);
    }

    /// <summary>The groups that have not moved. The topics are open by now, so a failure does not fail the command.</summary>
    /// <remarks>The positions here are listed again, because a group may have started here since the check.</remarks>
    private async Task<IEnumerable<SourceGroup>> ListGroupsAsync(IEnumerable<string> topics)
    {
        try
        {
            return (await SourceGroup.ListAsync(clusters, topics, note)).Where(group => !group.IsMoved);
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            note($"no group is moved, and each needs `chronik import group`: {e.Message}");
            return [];
        }
    }

    /// <summary>A group that cannot move now loses nothing: <c>import group</c> also works after the import.</summary>
    private async Task MoveAsync(SourceGroup group, IReadOnlyList<ImportStatus> topics)
    {
        try
        {
            if (group.IsRunning is null) throw new ClientException($"{group.Group}: the source cannot tell whether its consumers run.");
            if (group.IsRunning == true) throw GroupImport.StillRuns(group.Group);
            await new GroupImport(clusters, group.Group, verify: null, note).RunAsync(topics);
            note($"copied the offsets of the group {group.Group} in {Words.FirstFew(group.Topics)}");
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            note($"a group is not moved, and needs `chronik import group`: {e.Message}");
        }
    }
}
