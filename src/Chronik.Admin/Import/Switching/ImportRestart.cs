using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Empties an unfinished copy, so that its import begins again. Refuses if a group here would lose a record by that.</summary>
/// <param name="count">Told of the records that have been compared since its last call.</param>
internal sealed class ImportRestart(ImportClusters clusters, string name, Action<long> count, Action<string> note)
{
    private const short Version = 0;

    /// <summary>Returns the positions that the groups keep.</summary>
    /// <exception cref="ClientException">The topic is no unfinished copy of this source, or a group needs attention first.</exception>
    public async Task<IReadOnlyList<GroupPosition>> RunAsync()
    {
        await ClusterLevel.RequireAsync(clusters.Target, FeatureLevel.ImportRestarts, "a restart of an import");
        ImportStatus status = (await ImportSurvey.ReadAsync(clusters, [name]))[0];
        RequireUnfinishedCopy(status.Topic);
        IReadOnlyList<GroupPosition> positions = await GroupPosition.ListAsync(clusters.Target, [name], (group, error) =>
            throw Refusal.Of(group, error, "this cluster does not show the group's offsets, which a restart must check"));
        ILookup<TopicPartition, GroupPosition> byPartition = positions.ToLookup(one => one.Partition);
        PartitionCopy[] read = [.. status.Partitions.Where(copy => byPartition.Contains(copy.Name))];
        await FindEndsAsync(read);
        foreach (PartitionCopy copy in read)
        {
            GroupPosition[] slowestFirst = [.. byPartition[copy.Name].OrderBy(one => one.Offset)];
            RequireNothingOnlyHere(copy, slowestFirst[0]);
            if (copy.IsSourceTruncated) await RequireNoneBeyondTruncationAsync(status, copy, slowestFirst[^1]);
        }

        GroupReset[] shares = [.. positions.Where(one => one.Group.IsShared).GroupBy(one => one.Group, ResetOf)];
        await ReplaceAsync(status.Topic.Copy!.Id);
        foreach (GroupReset reset in shares) await reset.ApplyAsync(clusters.Target);
        return positions;
    }

    private static void RequireUnfinishedCopy(ImportTopic topic)
    {
        string? reason = topic switch
        {
            { Refusal: { } refusal } => refusal,
            { IsImporting: false } => "it is no unfinished copy, so it cannot begin again",
            { Original: null } => "the source's topic was deleted, so the copy has the only records",
            _ => topic.WhyOtherSource,
        };
        if (reason is not null) throw new ClientException($"{topic.Name}: {reason}");
    }

    /// <summary>Asks as a consumer does, because a copy whose offsets have jumped refuses the importer's question.</summary>
    private async Task FindEndsAsync(PartitionCopy[] copies)
    {
        int[] numbers = [.. copies.Select(copy => copy.Name.Partition)];
        Dictionary<int, long> starts = await PartitionOffsets.ListAsync(clusters.Target, name, numbers, PartitionOffsets.Start);
        Dictionary<int, long> ends = await PartitionOffsets.ListAsync(clusters.Target, name, numbers, PartitionOffsets.End);
        foreach (PartitionCopy copy in copies) (copy.Start, copy.End) = (starts[copy.Name.Partition], ends[copy.Name.Partition]);
    }

    private static void RequireNothingOnlyHere(PartitionCopy copy, GroupPosition slowest)
    {
        long onlyHereTo = Math.Min(copy.End, copy.SourceStart);
        if (Math.Max(slowest.Offset, copy.Start) >= onlyHereTo) return;
        throw new ClientException($"{copy.Name}: the group {slowest.Group.Group} is at offset {slowest.Offset}, and only the copy has "
            + $"the records before {onlyHereTo}. Let it read them first.");
    }

    /// <summary>The source may have other records at offsets that a group has read. The group would skip them.</summary>
    private async Task RequireNoneBeyondTruncationAsync(ImportStatus status, PartitionCopy copy, GroupPosition fastest)
    {
        long read = Math.Min(fastest.Offset, copy.End);
        RecordDifference? difference = await new CopyVerification(clusters, status, count).FindDifferenceAsync(copy, read);
        long equalTo = difference?.Offset ?? Math.Max(copy.Start, Math.Min(read, copy.SourceStableEnd));
        if (read <= equalTo) return;
        string reset = ShellCommand.LineWithName(
            ["group", "reset"], fastest.Group.Group, "--topic", name, "-p", $"{copy.Name.Partition}", "--to", $"{equalTo}", "--execute");
        throw new ClientException($"{copy.Name}: the group {fastest.Group.Group} has read the offsets {equalTo} to {read - 1}, where the "
            + $"source has lost its records. It would skip the source's new ones there. Stop it, and move it back first: {reset}");
    }

    /// <summary>The partitions hold the positions of a share group, so those are set again. The note has them if that fails.</summary>
    private GroupReset ResetOf(GroupEntry group, IEnumerable<GroupPosition> positions)
    {
        if (group.HasMembers) throw new ClientException($"{name}: the share group {group.Group} reads the copy. Stop its workers first.");
        ResetRow[] rows = [.. positions.Select(one => new ResetRow(name, one.Partition.Partition, From: null, one.Offset))];
        note($"the share group {group.Group} gets all records from these offsets on, also those that it has finished: "
            + string.Join(", ", rows.Select(row => $"{row.To} in partition {row.Partition}")));
        return new GroupReset(group.Group, IsShared: true, rows);
    }

    private Task ReplaceAsync(Guid id) => clusters.Target.RetryAsync(name, async () =>
    {
        RestartImportRequest request = new() { Topic = name, TopicId = id, TimeoutMs = clusters.Target.TimeoutMs };
        RestartImportResponse answer = await (await clusters.Target.AnyBrokerAsync()).AskAsync(request, Version);
        return (answer, (KafkaError)answer.ErrorCode);
    }, answer => answer.ErrorMessage);
}
