using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="From">The committed offset; null if there is none.</param>
/// <param name="To">The new offset.</param>
/// <param name="Start">The first offset that the partition still has.</param>
internal sealed record ResetRow(string Topic, int Partition, long? From, long To, long Start = 0)
{
    /// <summary>How many records the group skips; negative if it reads some again. Deleted records do not count.</summary>
    public long Skipped() => From is { } from ? To - Math.Max(from, Start) : 0;
}

/// <summary>A change of a group's offsets. Planning it changes nothing.</summary>
internal sealed record GroupReset(string Group, bool IsShared, IReadOnlyList<ResetRow> Rows)
{
    private const short AlterSharesVersion = 0;

    private static readonly RequestVersions CommitVersions = new(2, 7);

    /// <summary>The texts that are committed with the offsets.</summary>
    public Dictionary<TopicPartition, string> Metadata { private get; init; } = [];

    /// <summary>The id of a topic that was just replaced. A share group's coordinator may not know that yet.</summary>
    public Guid? ReplacedTopic { private get; init; }

    /// <param name="topics">None for all topics in which the group has offsets.</param>
    /// <param name="partitions">None for all partitions.</param>
    /// <param name="kind">consumer or share; null if the user has named none.</param>
    /// <param name="withKind">Tells the user how to repeat the request with a kind.</param>
    /// <exception cref="ClientException">The group has members, its kind is unknown or differs, or the position does not exist.</exception>
    public static async Task<GroupReset> PlanAsync(
        KafkaCluster cluster, string group, Position to, string[]? topics, int[]? partitions, string? kind, Func<string, string> withKind)
    {
        GroupRoster? roster = await GroupDescription.RosterAsync(cluster, group);
        if (roster?.Members.Count > 0) throw Refusal.Of(group, KafkaError.NonEmptyGroup);
        GroupProgress progress = await GroupDescription.ProgressAsync(cluster, group, roster);
        string[] wanted = topics is { Length: > 0 } ? [.. topics.Distinct()] : [.. progress.Topics];
        if (wanted.Length == 0) throw new ClientException($"{group} has committed nothing yet: name a topic with --topic");
        List<ResetRow> rows = [];
        foreach (string topic in wanted.Order(StringComparer.Ordinal))
        {
            int[] chosen = (await cluster.TopicAsync(topic)).ChoosePartitions(partitions);
            await to.RequireReachedAsync(cluster, topic, chosen);
            Dictionary<int, long> starts = await PartitionOffsets.ListAsync(cluster, topic, chosen, PartitionOffsets.Start);
            Dictionary<int, long> offsets = await to.ResolveAsync(cluster, topic, chosen);
            foreach (int partition in chosen)
            {
                long? committed = progress.Committed.Find(new(topic, partition));
                rows.Add(new ResetRow(topic, partition, committed, offsets[partition], starts[partition]));
            }
        }

        if (kind is not null) await GroupKinds.RequireAsync(cluster, group, roster, kind);
        kind ??= await GroupKinds.FindAsync(cluster, group, roster) ?? throw new ClientException(TerminalText.Escape(
            $"{group} does not exist yet, so name its kind. For consumers: `{withKind(GroupRoster.Consumer)}`. "
            + $"For the workers of a queue: `{withKind(GroupRoster.Share)}`."));
        return new GroupReset(group, kind == GroupRoster.Share, rows);
    }

    /// <exception cref="ClientException">The broker refuses, for example because a member has joined.</exception>
    public Task ApplyAsync(KafkaCluster cluster) => IsShared ? AlterSharesAsync(cluster) : CommitAsync(cluster);

    private Task CommitAsync(KafkaCluster cluster)
    {
        OffsetCommitRequest request = new()
        {
            GroupId = Group,
            Topics = [.. Rows.GroupBy(row => row.Topic).Select(topic => new OffsetCommitRequest.OffsetCommitRequestTopic
            {
                Name = topic.Key,
                Partitions = [.. topic.Select(row => new OffsetCommitRequest.OffsetCommitRequestPartition
                {
                    PartitionIndex = row.Partition,
                    CommittedOffset = row.To,
                    CommittedMetadata = Metadata.GetValueOrDefault(new(row.Topic, row.Partition), string.Empty),
                })],
            })],
        };
        return cluster.AskCoordinatorAsync(Group, request, CommitVersions, answer =>
            answer.Topics.SelectMany(topic => topic.Partitions).Select(partition => partition.ErrorCode).FirstOrDefault(code => code != 0));
    }

    private Task AlterSharesAsync(KafkaCluster cluster)
    {
        AlterShareGroupOffsetsRequest request = new() { GroupId = Group };
        foreach (IGrouping<string, ResetRow> topic in Rows.GroupBy(row => row.Topic))
        {
            request.Topics.Add(new() { TopicName = topic.Key });
            foreach (ResetRow row in topic)
                request.Topics[^1].Partitions.Add(new() { PartitionIndex = row.Partition, StartOffset = row.To });
        }

        return cluster.AskCoordinatorAsync(Group, request, AlterSharesVersion, answer =>
            answer.Responses.Exists(topic => topic.TopicId == ReplacedTopic) ? (short)KafkaError.LeaderNotAvailable : FirstErrorOf(answer));

        short FirstErrorOf(AlterShareGroupOffsetsResponse answer)
        {
            short error = answer.Responses.SelectMany(topic => topic.Partitions).Select(partition => partition.ErrorCode)
                .Prepend(answer.ErrorCode).FirstOrDefault(code => code != 0);
            return ReplacedTopic is null ? error : (short)Refusal.OfLeader(error); // Leaders may not know the new topic yet either.
        }
    }
}
