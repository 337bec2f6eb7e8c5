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
        ImportTopic topic = (await clusters.DescribeAsync([name]))[0];
        RequireUnfinishedCopy(topic);
        IReadOnlyList<GroupPosition> positions = await ListPositionsAsync();
        ILookup<TopicPartition, GroupPosition> byPartition = positions.ToLookup(one => one.Partition);
        ImportStatus status = new(topic, await FindEndsAsync([.. topic.Routes.Where(route => byPartition.Contains(route.Name))]));
        foreach (PartitionCopy copy in status.Partitions)
        {
            GroupPosition[] slowestFirst = [.. byPartition[copy.Name].OrderBy(one => one.Offset)];
            RequireNothingOnlyHere(copy, slowestFirst[0]);
            await RequireNothingReplacedAsync(status, copy, slowestFirst[^1]);
        }

        if ((await ListPositionsAsync()).Except(positions).FirstOrDefault() is { } moved)
            throw new ClientException($"{name}: the group {moved.Group.Group} has read on meanwhile. Stop its consumers first.");
        GroupReset[] resets = [.. positions.GroupBy(one => one.Group, (group, own) => ResetOf(group, [.. own], topic))];

        // After a take-over, a stored offset may lie in the jump, and only the old copy shows it as the offset before the jump.
        foreach (GroupReset reset in resets.Where(one => !one.IsShared)) await reset.ApplyAsync(clusters.Target);
        await ReplaceAsync(topic.Copy!.Id);
        await ApplyAllAsync(resets.Where(one => one.IsShared));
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

    /// <summary>A running consumer has read more than it has committed, so its position is unknown.</summary>
    private async Task<IReadOnlyList<GroupPosition>> ListPositionsAsync()
    {
        await GroupPosition.AwaitCoordinatorsAsync(clusters.Target);
        IReadOnlyList<GroupEntry> groups = await GroupListing.ListAsync(clusters.Target);
        IReadOnlyList<GroupPosition> positions = await GroupPosition.ListAsync(clusters.Target, groups, [name], (group, error) =>
            throw Refusal.Of(group, error, "this cluster does not show the group's offsets, which a restart must check"));
        HashSet<string> readers = [.. positions.Where(one => one.Group.HasMembers).Select(one => one.Group.Group)];
        foreach (GroupEntry group in groups.Where(one => one.HasMembers))
        {
            GroupRoster? roster = await GroupDescription.RosterAsync(clusters.Target, group.Group); // It may not have committed yet.
            if (roster?.Members.SelectMany(member => member.Partitions).Any(one => one.Topic == name) == true) readers.Add(group.Group);
        }

        string running = Words.FirstFew(readers);
        return running.Length == 0
            ? positions
            : throw new ClientException($"{name}: these groups read the copy: {running}. Stop their consumers until the restart is done.");
    }

    /// <summary>Asks as a consumer does, because a copy whose offsets have jumped refuses the importer's question.</summary>
    private async Task<PartitionCopy[]> FindEndsAsync(ImportRoute[] routes)
    {
        int[] numbers = [.. routes.Select(route => route.Name.Partition)];
        Dictionary<int, long> starts = await PartitionOffsets.ListAsync(clusters.Target, name, numbers, PartitionOffsets.Start);
        Dictionary<int, long> ends = await PartitionOffsets.ListAsync(clusters.Target, name, numbers, PartitionOffsets.End);
        Dictionary<int, long> sourceStarts = await PartitionOffsets.ListAsync(clusters.Source, name, numbers, PartitionOffsets.Start);
        Dictionary<int, long> sourceEnds =
            await PartitionOffsets.ListAsync(clusters.Source, name, numbers, PartitionOffsets.End, isCommitted: true);
        return
        [
            .. routes.Zip(numbers, (route, number) => new PartitionCopy(route)
            {
                Start = starts[number],
                End = ends[number],
                SourceStart = sourceStarts[number],
                SourceStableEnd = sourceEnds[number],
            }),
        ];
    }

    private static void RequireNothingOnlyHere(PartitionCopy copy, GroupPosition slowest)
    {
        long onlyHereTo = Math.Min(copy.End, copy.SourceStart);
        if (Math.Max(slowest.Offset, copy.Start) >= onlyHereTo) return;
        throw new ClientException($"{copy.Name}: the group {slowest.Group.Group} is at offset {slowest.Offset}, and only the copy has "
            + $"the records before {onlyHereTo}. Let it read them first.");
    }

    /// <summary>The source may have other records at offsets that a group has read. The group would skip them.</summary>
    private async Task RequireNothingReplacedAsync(ImportStatus status, PartitionCopy copy, GroupPosition fastest)
    {
        long read = Math.Min(fastest.Offset, copy.End);
        RecordDifference? difference = await new CopyVerification(clusters, status, count).FindDifferenceAsync(copy, read);
        long equalTo = difference?.UnreadFrom ?? Math.Max(copy.Start, Math.Min(read, copy.SourceStableEnd));
        if (read <= equalTo) return;
        string reset = fastest.CommandToMove(equalTo);
        throw new ClientException($"{copy.Name}: the group {fastest.Group.Group} has read the offsets {equalTo} to {read - 1}, where the "
            + $"source has lost its records. It would skip the source's new ones there. Stop it, and move it back first: {reset}");
    }

    /// <summary>The partitions hold the positions of a share group. A note has them, in case the command is killed in between.</summary>
    private GroupReset ResetOf(GroupEntry group, GroupPosition[] positions, ImportTopic topic)
    {
        ResetRow[] rows = [.. positions.Select(one => new ResetRow(name, one.Partition.Partition, From: null, one.Offset))];
        if (group.IsShared)
            note($"the share group {group.Group} gets all records from these offsets on, also those that it has finished: {TextOf(rows)}");
        return new GroupReset(group.Group, group.IsShared, rows)
        {
            Metadata = positions.ToDictionary(one => one.Partition, one => one.Metadata),
            ReplacedTopic = topic.Copy!.Id,
        };
    }

    private static string TextOf(IEnumerable<ResetRow> rows) =>
        string.Join(", ", rows.Select(row => $"{row.To} in partition {row.Partition}"));

    private async Task ApplyAllAsync(IEnumerable<GroupReset> resets)
    {
        List<string> failures = [];
        foreach (GroupReset reset in resets)
        {
            try
            {
                await reset.ApplyAsync(clusters.Target);
            }
            catch (Exception e) when (e is ClientException or ConnectionLostException)
            {
                failures.Add($"{reset.Group} was at {TextOf(reset.Rows)} ({e.Message})");
            }
        }

        if (failures.Count == 0) return;
        throw new ClientException($"{name}: the copy is empty now, but share groups have lost their positions. Once the copy has reached "
            + $"them, set them with `chronik group reset`, and only then start the workers: {string.Join("; ", failures)}");
    }

    private Task ReplaceAsync(Guid id) => clusters.Target.RetryAsync(name, async () =>
    {
        RestartImportRequest request = new() { Topic = name, TopicId = id, TimeoutMs = clusters.Target.TimeoutMs };
        RestartImportResponse answer = await (await clusters.Target.AnyBrokerAsync()).AskAsync(request, Version);
        return (answer, (KafkaError)answer.ErrorCode);
    }, answer => answer.ErrorMessage);
}
