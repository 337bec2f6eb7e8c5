using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Reads a topic as a member of a consumer group. Commits the offsets of printed records, also after Ctrl-C.</summary>
/// <param name="consumer">Reads the partitions that the group assigns to this member.</param>
/// <param name="position">Where to start in partitions without a committed offset; null for their start.</param>
/// <param name="isEndless">Whether to wait for new records at the end.</param>
/// <param name="partitionCount">The count when the command began. Partitions that are added later begin at their start.</param>
internal sealed class GroupReading(
    Session session, string topic, string group, Consumer consumer, Position? position, bool isEndless, int partitionCount)
{
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(3);

    private readonly RetryTimeout _retries = session.Cluster.NewRetryTimeout(); // For the coordinator.
    private Dictionary<int, long> _committed = []; // By assigned partition; negative if nothing is committed.
    private bool _hasCheckedPosition;

    /// <summary>Reads to the end of the partitions, or without end. Always leaves the group afterwards.</summary>
    public async Task RunAsync()
    {
        await GroupKinds.RequireAsync(
            session.Cluster, group, await GroupDescription.RosterAsync(session.Cluster, group), GroupRoster.Consumer);

        // Ctrl-C must not prevent the last commit.
        using KafkaCluster groupCluster = new(session.Dialer, session.Timeout, CancellationToken.None);
        GroupMember member = new(groupCluster, group, topic, instance: null);
        try
        {
            while (!await TryReadAsync(member)) await Task.Delay(RetryTimeout.Backoff, session.Stop);
        }
        finally
        {
            // If this fails, the coordinator removes the member when its session times out.
            await member.LeaveAsync().WaitAsync(LeaveTimeout).Quietly();
        }
    }

    private async Task<bool> TryReadAsync(GroupMember member)
    {
        try
        {
            await ReadAsync(member);
            return true;
        }
        // A temporary ClientException has already been retried until --timeout, so it is not retried again.
        catch (Exception e) when (e.IsRetriable() && e is not ClientException { IsTemporary: true })
        {
            // Throws when the time is up. Until then, retry: the group may have another coordinator now.
            _retries.ThrowIfExpired(e.Message);
            return false;
        }
    }

    private async Task ReadAsync(GroupMember member)
    {
        bool isOver = false;
        while (!isOver)
        {
            int[] assigned = await member.JoinAsync().WaitAsync(session.Stop);
            _committed = new(await member.CommittedAsync(assigned));
            _retries.Reset();
            if (assigned.Length > 0 && !_hasCheckedPosition) await NoteIgnoredPositionAsync();
            try
            {
                if (assigned.Length > 0) await ReadAsync(member, assigned);
                else if (isEndless) await WaitForRebalanceAsync(member);
            }
            catch (OperationCanceledException) when (session.Stop.IsCancellationRequested)
            {
                isOver = true;
            }

            bool isMember = await CommitAsync(member);
            if (consumer.HasEnough) return;
            // A refused commit or heartbeat means a rebalance, which may have cut the reading short. Then the member joins again.
            bool isAtEnd = !isEndless && isMember && await member.HeartbeatAsync();
            isOver |= isAtEnd;
        }
    }

    private async Task NoteIgnoredPositionAsync()
    {
        _hasCheckedPosition = true;
        if (position is null || _committed.Values.All(offset => offset < 0)) return;
        await session.Terminal.Errors.WriteLineAsync(
            $"{group} continues at its committed offsets: --offset is only for partitions without one. "
            + $"`chronik group reset {group} --to POSITION` changes them.");
    }

    private async Task ReadAsync(GroupMember member, int[] assigned)
    {
        // Records that were printed, but whose offsets could not be committed, are not printed again.
        Dictionary<int, long> start = [];
        foreach ((int partition, long committed) in _committed)
        {
            long next = Math.Max(committed, consumer.NextOffsets.GetValueOrDefault(partition, -1));
            if (next >= 0) start[partition] = next;
        }

        int[] withoutOffset = [.. assigned.Except(start.Keys)];
        foreach (IGrouping<Position, int> same in withoutOffset.GroupBy(StartPositionOf))
        {
            foreach ((int partition, long offset) in await same.Key.ResolveAsync(session.Cluster, topic, [.. same]))
                start[partition] = offset;
        }

        Dictionary<int, long>? ends = isEndless ? null : await ConsumeCommand.EndsAsync(session, topic, assigned);
        await consumer.ReadAsync(start, ends, async () => await CommitAsync(member) && await member.HeartbeatIfDueAsync());
    }

    private Position StartPositionOf(int partition) => partition < partitionCount && position is { } chosen ? chosen : Position.Start;

    // Other members read all partitions at the moment.
    private async Task WaitForRebalanceAsync(GroupMember member)
    {
        while (await member.HeartbeatAsync())
            await Task.Delay(GroupMember.HeartbeatInterval, session.Stop);
    }

    /// <summary>Commits the offsets that have advanced. False if the member must join the group again.</summary>
    private async Task<bool> CommitAsync(GroupMember member)
    {
        KeyValuePair<int, long>[] read =
            [.. consumer.NextOffsets.Where(next => _committed.TryGetValue(next.Key, out long committed) && committed != next.Value)];
        if (read.Length == 0) return true;
        if (!await member.CommitAsync(read)) return false;
        foreach ((int partition, long offset) in read) _committed[partition] = offset;
        return true;
    }
}
