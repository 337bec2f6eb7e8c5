using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="Offset">The group's offset at the source.</param>
/// <param name="Kept">The offset that the group had here already, and keeps; null if it had none.</param>
internal sealed record ImportedOffset(string Topic, int Partition, long Offset, long? Kept);

/// <summary>Copies the settings and the offsets of a stopped group. It replaces none that the group has here.</summary>
/// <param name="verify">Compares a compacted topic whose copy may have missed a tombstone; null to skip that.</param>
internal sealed class GroupImport(ImportClusters clusters, string group, VerifyTopic? verify, Action<string> note)
{
    private static readonly RequestVersions StableFetchVersions = new(2, 7); // A broker without version 7 cannot wait for transactions.

    public static ClientException StillRuns(string group) => new(
        $"{group}: the group still runs at the source. Stop its consumers first. A killed one counts until its session expires.");

    /// <param name="topics">Null for all imported topics in which the group has offsets.</param>
    /// <exception cref="ClientException">The group runs, would lack a setting, or could not continue at its exact records.</exception>
    public async Task<IReadOnlyList<ImportedOffset>> RunAsync(IReadOnlyList<ImportStatus>? topics = null)
    {
        Commits commits = await ReadSourceAsync();
        topics ??= await FindImportedAsync(commits);
        ILookup<string, KeyValuePair<TopicPartition, long>> byTopic = commits.Offsets.ToLookup(one => one.Key.Topic);
        if (Words.FirstFew(byTopic.Select(one => one.Key).Except(topics.Select(one => one.Topic.Name))) is { Length: > 0 } others)
            note($"{group} also has offsets in {others}, which are not copied now. It needs them, too, before it starts here");
        topics = await ImportSurvey.WaitAsync(
            clusters, topics, topic => byTopic[topic.Topic.Name].Sum(one => Missing(topic, one.Key, one.Value)), note);
        if (verify is not null) ImportSurvey.ThrowIfAnyProblem(await ImportSurvey.VerifyAsync(topics, one => one.MayMissTombstone, verify));

        // The group may have run at the source during the wait.
        if ((await ReadSourceAsync()).Offsets.Except(commits.Offsets).Any()) throw StillRuns(group);
        GroupRoster? roster = await GroupDescription.RosterAsync(clusters.Target, group);
        await GroupKinds.RequireAsync(clusters.Target, group, roster, commits.IsShared ? GroupRoster.Share : GroupRoster.Consumer);
        GroupProgress here = await GroupDescription.ProgressAsync(clusters.Target, group, roster);
        List<ImportedOffset> offsets = [];
        foreach (PartitionCopy copy in topics.SelectMany(topic => topic.Partitions).Where(copy => commits.Offsets.ContainsKey(copy.Name)))
        {
            ImportedOffset offset = new(copy.Name.Topic, copy.Name.Partition, commits.Offsets[copy.Name], here.Committed.Find(copy.Name));
            if (WhyNotExact(copy, offset) is { } why) throw new ClientException($"{group}: {copy.Name}: {why}");
            offsets.Add(offset);
        }

        // The settings come first, because a group with offsets counts as moved.
        await new GroupSettingsImport(clusters, group, note).RunAsync(commits.IsShared);
        if (offsets.Find(one => one.Kept > one.Offset) is { } ahead)
        {
            note($"{group} is ahead here. If it was started before its offsets were copied, it has skipped records, such as the offsets "
                + $"{ahead.Offset} to {ahead.Kept - 1} of {ahead.Topic}-{ahead.Partition}. `chronik group reset` goes back");
        }

        if (commits.IsShared) note($"{group} is a share group: it gets all records from these offsets on, also those that it has finished");

        // The commit names no leader epoch: the source's epochs mean nothing here.
        IEnumerable<ResetRow> rows =
            offsets.Where(one => one.Kept is null).Select(one => new ResetRow(one.Topic, one.Partition, From: null, one.Offset));
        GroupReset reset = new(group, commits.IsShared, [.. rows]) { Metadata = commits.Metadata };
        if (reset.Rows.Count > 0) await reset.ApplyAsync(clusters.Target);
        return offsets;
    }

    private static string? WhyNotExact(PartitionCopy copy, ImportedOffset offset)
    {
        if (offset.Kept < offset.Offset)
        {
            return $"its offset is {offset.Kept} here, and {offset.Offset} at the source. An import replaces no offset; "
                + "`chronik group reset` does.";
        }

        return offset.Kept is null && copy.Start > Math.Max(offset.Offset, copy.SourceStart)
            ? $"it is at offset {offset.Offset}, but retention here has deleted the records before {copy.Start}. "
                + "Let it read that far at the source."
            : null;
    }

    private long Missing(ImportStatus topic, TopicPartition name, long offset)
    {
        if (topic.Partitions.ElementAtOrDefault(name.Partition) is not { } copy) return Math.Max(1, offset);
        if (offset <= copy.SourceEnd) return Math.Max(0, offset - copy.End);
        throw new ClientException($"{group}: {name}: its offset {offset} is beyond the source's end, {copy.SourceEnd}. Reset it there.");
    }

    private async Task<IReadOnlyList<ImportStatus>> FindImportedAsync(Commits commits)
    {
        IReadOnlyList<ImportStatus> all = await ImportSurvey.ReadAsync(clusters, commits.Offsets.Keys.Select(one => one.Topic).Distinct());
        ImportStatus[] imported = [.. all.Where(one => one.Topic is { IsUnknownToSource: false, Copy: not null })];
        return imported.Length > 0
            ? imported
            : throw new ClientException($"{group} has no offsets in an imported topic. `chronik import run` copies its topics.");
    }

    private async Task<Commits> ReadSourceAsync()
    {
        GroupRoster roster = await GroupDescription.RosterAsync(clusters.Source, group)
            ?? throw new ClientException($"{group}: the source has no such group. `chronik import status` lists its groups.");
        if (StreamsApplication.HasOnlyItsThreads(roster)) roster = await StreamsApplication.AwaitExpiryAsync(clusters.Source, group, note);
        if (roster.Members.Count > 0) throw StillRuns(group);
        if (roster.Kind == GroupRoster.Share)
            return new(IsShared: true, (await GroupDescription.ProgressAsync(clusters.Source, group, roster)).Committed, []);

        // RequireStable waits for offsets that an open transaction has committed.
        OffsetFetchResponse answer = await clusters.Source.AskCoordinatorAsync(
            group, new OffsetFetchRequest { GroupId = group, Topics = null, RequireStable = true }, StableFetchVersions,
            found => found.Topics.SelectMany(topic => topic.Partitions).Select(one => one.ErrorCode)
                .Prepend(found.ErrorCode).FirstOrDefault(code => code != 0));
        GroupProgress progress = GroupProgress.Of(answer);
        return new(IsShared: false, progress.Committed, progress.Metadata);
    }

    private sealed record Commits(bool IsShared, Dictionary<TopicPartition, long> Offsets, Dictionary<TopicPartition, string> Metadata);
}
