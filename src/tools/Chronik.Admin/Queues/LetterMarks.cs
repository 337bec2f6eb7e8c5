using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>
/// Which dead letters of a topic are marked as handled, that is, resent or dismissed. The other letters are open. The marks are stored in
/// the committed offsets of a special group, and in their metadata (docs/decisions/handled-letters.md).
/// </summary>
internal sealed class LetterMarks(Guid topicId)
{
    /// <summary>Groups with this prefix hold marks. They have no consumers, so their lag is no fault.</summary>
    private const string GroupPrefix = "chronik.letters.";

    private static readonly RequestVersions FetchVersions = new(2, 5);

    private readonly Dictionary<int, PartitionMarks> _partitions = [];

    /// <summary>Null unless the caller may not see the marks.</summary>
    public string? Warning { get; private set; }

    public bool IsEmpty => _partitions.Values.All(one => one.IsEmpty);

    public PartitionMarks this[int partition]
    {
        get
        {
            if (!_partitions.ContainsKey(partition)) _partitions[partition] = new PartitionMarks(topicId);
            return _partitions[partition];
        }
    }

    public static string GroupOf(string topic) => GroupPrefix + topic;

    /// <summary>The topic whose marks a group holds; null for any other group.</summary>
    public static string? TopicOf(string group) =>
        group.StartsWith(GroupPrefix, StringComparison.Ordinal) ? group[GroupPrefix.Length..] : null;

    /// <exception cref="ClientException">The topic does not exist, or the marks cannot be read.</exception>
    public static async Task<LetterMarks> ReadAsync(KafkaCluster cluster, string topic)
    {
        string group = GroupOf(topic);
        MetadataResponse.MetadataResponseTopic described = (await cluster.MetadataAsync([topic], withIds: true)).Topics[0];
        Refusal.ThrowIfError(topic, described.ErrorCode);
        LetterMarks marks = new(described.TopicId);
        OffsetFetchRequest request =
            new() { GroupId = group, Topics = [new() { Name = topic, PartitionIndexes = [.. described.ChoosePartitions(named: null)] }] };
        try
        {
            OffsetFetchResponse answer = await cluster.AskCoordinatorAsync(group, request, FetchVersions, one => one.ErrorCode);
            foreach (OffsetFetchResponse.OffsetFetchResponsePartition one in answer.Topics.SelectMany(all => all.Partitions))
            {
                Refusal.ThrowIfError(group, one.ErrorCode);
                marks._partitions[one.PartitionIndex] = PartitionMarks.Parse(described.TopicId, one.CommittedOffset, one.Metadata ?? "")
                    ?? throw new ClientException(
                        $"Another program or a newer version has written the offsets of the group {group}, which mark the handled letters. "
                        + $"`chronik group delete {group}` makes all letters open again.");
            }
        }
        catch (ClientException e) when (e.Error == KafkaError.GroupAuthorizationFailed)
        {
            marks.Warning = $"Handled letters count as open, because you lack Describe on the group {group}.";
        }

        return marks;
    }

    public bool IsMarked(DeadLetter letter) => this[letter.Partition].IsMarked(letter);

    /// <summary>The parts of a range that may have open letters.</summary>
    public LetterRange Narrow(LetterRange range) => range with { Parts = [.. range.Parts.SelectMany(UnmarkedPartsOf)] };

    private IEnumerable<PartitionRange> UnmarkedPartsOf(PartitionRange part) =>
        this[part.Partition].HandledOffsets.GapsIn(part.From, part.End)
            .Select(gap => new PartitionRange(part.Partition, gap.From, gap.End));
}
