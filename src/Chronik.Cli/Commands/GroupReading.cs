using Chronik.Clients;

namespace Chronik.Cli;

/// <summary>Reads a topic as a member of a consumer group. Commits the offsets of printed records, also after Ctrl-C.</summary>
/// <param name="consumer">Reads the partitions that the group assigns to this member.</param>
/// <param name="position">Where to start in partitions without a committed offset; null for their start.</param>
/// <param name="isEndless">Whether to wait for new records at the end.</param>
internal sealed class GroupReading(
    Session session, string topic, string group, Consumer consumer, Position? position, bool isEndless)
{
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RebalanceTimeout = TimeSpan.FromSeconds(90);

    private readonly RetryTimeout _retries = session.Cluster.NewRetryTimeout(); // For the coordinator.
    private Dictionary<int, long> _committed = [];
    private bool _hasBegun;

    /// <summary>Reads to the end of the partitions, or without end. Always leaves the group afterwards.</summary>
    public async Task RunAsync()
    {
        GroupMember? member = null;
        string address = string.Empty;
        try
        {
            while (true)
            {
                try
                {
                    // The member has a connection of its own, which Ctrl-C does not close.
                    string found = await session.Cluster.FindCoordinatorAsync(group);
                    using ClientConnection coordinator =
                        await session.Dialer.OpenAsync(found, session.Timeout, RebalanceTimeout, CancellationToken.None);
                    address = found;
                    member = new GroupMember(coordinator, group, topic, instance: null, CountAsync, member?.Id ?? string.Empty);
                    await ReadAsync(member);
                    return;
                }
                catch (GroupException e)
                {
                    ClientException refusal = Refusal.Of(group, e.Error);
                    if (!e.Error.IsRetriable()) throw refusal;
                    _retries.Fail(refusal.Message); // Another broker may coordinate the group now.
                }
                catch (ConnectionLostException e)
                {
                    _retries.Fail(e.Message);
                }

                await Task.Delay(RetryTimeout.Backoff, session.Stop);
            }
        }
        finally
        {
            if (member is { Id.Length: > 0 }) await LeaveAsync(address, member.Id);
        }
    }

    // Uses a new connection: the member's connection may be lost, or may be waiting for the end of a rebalance.
    private async Task LeaveAsync(string address, string id)
    {
        try
        {
            using ClientConnection coordinator = await session.Dialer.OpenAsync(address, LeaveTimeout, CancellationToken.None);
            await new GroupMember(coordinator, group, topic, instance: null, CountAsync, id).LeaveAsync();
        }
        catch (ConnectionLostException)
        {
            // The coordinator removes the member when its session times out.
        }
    }

    private async Task ReadAsync(GroupMember member)
    {
        bool isOver = false;
        while (!isOver)
        {
            int[] mine = await member.JoinAsync().WaitAsync(session.Stop);
            _committed = new(await member.CommittedAsync(mine));
            _retries.Reset();
            if (mine.Length > 0 && !_hasBegun) await BeginAsync();
            try
            {
                if (mine.Length > 0) await ReadAsync(member, mine);
                else if (isEndless) await WaitAsync(member);
            }
            catch (OperationCanceledException) when (session.Stop.IsCancellationRequested)
            {
                isOver = true;
            }

            bool isMember = await CommitAsync(member);
            if (consumer.HasEnough) return;
            bool isAtEnd = !isEndless && isMember && await member.HeartbeatAsync();
            isOver |= isAtEnd;
        }
    }

    private async Task BeginAsync()
    {
        _hasBegun = true;
        if (position is null || _committed.Values.All(offset => offset < 0)) return;
        await session.Terminal.Errors.WriteLineAsync(
            $"{group} continues at its committed offsets: --offset is only for partitions without one. "
            + $"`chronik group reset {group} --to POSITION` changes them.");
    }

    private async Task ReadAsync(GroupMember member, int[] mine)
    {
        // Records that were printed, but whose offsets could not be committed, are not printed again.
        Dictionary<int, long> start = _committed
            .Select(one => KeyValuePair.Create(one.Key, Math.Max(one.Value, consumer.Next.GetValueOrDefault(one.Key, -1))))
            .Where(one => one.Value >= 0).ToDictionary();
        int[] fresh = [.. mine.Except(start.Keys)];
        if (fresh.Length > 0)
        {
            foreach ((int partition, long offset) in await (position ?? Position.Start).ResolveAsync(session.Cluster, topic, fresh))
                start[partition] = offset;
        }

        Dictionary<int, long>? ends = isEndless ? null : await ConsumeCommand.EndsAsync(session, topic, mine);
        await consumer.ReadAsync(start, ends, async () => await CommitAsync(member) && await member.HeartbeatIfDueAsync());
    }

    // Other members read all partitions at the moment.
    private async Task WaitAsync(GroupMember member)
    {
        while (await member.HeartbeatAsync())
            await Task.Delay(GroupMember.HeartbeatInterval, session.Stop);
    }

    private async Task<bool> CommitAsync(GroupMember member)
    {
        KeyValuePair<int, long>[] read =
            [.. consumer.Next.Where(one => _committed.TryGetValue(one.Key, out long committed) && committed != one.Value)];
        if (read.Length == 0) return true;
        if (!await member.CommitAsync(read)) return false;
        foreach ((int partition, long offset) in read) _committed[partition] = offset;
        return true;
    }

    private async Task<IReadOnlyDictionary<string, int>> CountAsync(IReadOnlyList<string> topics) =>
        (await session.Cluster.MetadataAsync(topics)).Topics
            .Where(one => one.ErrorCode == 0).ToDictionary(one => one.Name!, one => one.Partitions.Count);
}
