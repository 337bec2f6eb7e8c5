using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>Warns if a member's group is new to its topic, and skips records. Never fails. Handles one call at a time.</summary>
/// <remarks>
/// Offsets do not tell skipped records from finished ones. So the member asks before it joins whether the group is new, and before its
/// first fetch where the group has begun. The permission Read includes these requests.
/// </remarks>
internal sealed class NewGroupCheck(IDialer dialer, ShareOptions options, Action<string> warn)
{
    private const string Setting = QueueKeys.Reset;
    private const short Version = 0;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5); // This timeout is short, because the first fetch waits.

    private bool? _isDue; // Null while it is unknown whether the group is new.

    public async Task BeforeJoinAsync(CoordinatorConnection coordinator, CancellationToken stop)
    {
        if (_isDue is null) await FindOutIfNewAsync(coordinator, stop).Quietly();
    }

    public async Task BeforeFetchAsync(CoordinatorConnection coordinator, CancellationToken stop)
    {
        if (_isDue != true) return;
        _isDue = false;
        await WarnAsync(coordinator, stop).Quietly();
    }

    // Kafka lists a group's partitions before it stores their starts. After a restore, leaders may have starts that no group lists.
    private async Task FindOutIfNewAsync(CoordinatorConnection coordinator, CancellationToken stop) =>
        _isDue = (await StartsAsync(coordinator, partitions: null, stop)).Count == 0
            && (await StartsAsync(coordinator, [0], stop)).Values.All(start => start < 0);

    private async Task WarnAsync(CoordinatorConnection coordinator, CancellationToken stop)
    {
        Dictionary<int, long> starts = await StartsAsync(coordinator, partitions: null, stop);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(Patience);
        using KafkaCluster cluster = new(dialer, Patience, limit.Token);
        int[] all = (await cluster.TopicAsync(options.Topic)).ChoosePartitions(null);
        Dictionary<int, long> oldest = await PartitionOffsets.ListAsync(cluster, options.Topic, all, PartitionOffsets.Start);

        // Kafka chooses a start only at the first fetch, which follows at once.
        int[] undecided = [.. all.Where(partition => starts.Find(partition) is null or < 0)];
        Dictionary<int, long> ends = await PartitionOffsets.ListAsync(cluster, options.Topic, undecided, PartitionOffsets.End);
        long skipped = all.Sum(partition => Math.Max(0, (ends.Find(partition) ?? starts[partition]) - oldest[partition]));
        if (skipped == 0) return;

        // A setting other than latest is a deliberate start, and other members may have done these records already.
        string? value = await ReadSettingAsync(cluster);
        if (value is not (null or "latest")) return;
        warn($"The new group {options.Group} skips up to {Words.Count(skipped, "existing record")} of {options.Topic}, "
            + $"{(value is null ? "if" : "because")} its {Setting} is latest (the default). "
            + "To process them, stop the group's workers and use `chronik group reset --to start`. "
            + $"To avoid this, set {Setting}=earliest with `chronik group config` before a group's first worker starts.");
    }

    /// <summary>Null if the broker refuses: a worker need not have the permission DescribeConfigs.</summary>
    private async Task<string?> ReadSettingAsync(KafkaCluster cluster)
    {
        try
        {
            IReadOnlyList<SettingRow> rows = await new SettingsOwner(ConfigResourceKind.Group, options.Group).ReadAsync(cluster);
            return rows.FirstOrDefault(row => row.Name == Setting)?.Value?.ToLowerInvariant();
        }
        catch (ClientException)
        {
            return null;
        }
    }

    /// <summary>The group's start offset in each partition; -1 where it has none.</summary>
    /// <param name="partitions">Null for those that the group lists.</param>
    private async Task<Dictionary<int, long>> StartsAsync(CoordinatorConnection coordinator, List<int>? partitions, CancellationToken stop)
    {
        DescribeShareGroupOffsetsRequest request = new() { Groups = [new() { GroupId = options.Group, Topics = null }] };
        if (partitions is not null) request.Groups[0].Topics = [new() { TopicName = options.Topic, Partitions = partitions }];
        for (Deadline end = Deadline.In(Patience); ; await Task.Delay(RetryTimeout.Backoff, stop))
        {
            DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group =
                (await coordinator.AskAsync(request, Version, Patience)).Groups[0];
            if ((KafkaError)group.ErrorCode == KafkaError.GroupIdNotFound) return [];
            try
            {
                coordinator.ThrowIfError(group.ErrorCode, group.ErrorMessage);
                return group.Topics.Where(topic => topic.TopicName == options.Topic).SelectMany(topic => topic.Partitions)
                    .ToDictionary(one => one.PartitionIndex, one => one.ErrorCode == 0 ? one.StartOffset : -1);
            }
            catch (ClientException e) when (e.IsRetriable() && !end.HasPassed)
            {
                // The first group of a cluster often meets a coordinator that still loads.
            }
        }
    }
}
