using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>
/// Lets copies delete the records that the source has deleted, as far as all groups here have passed them. The source cannot know that a
/// group which has moved still needs them.
/// </summary>
internal sealed class SourceDeletions(ImportClusters clusters, Action<string> note)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(30); // A failure may hold up the importer for its timeout.

    private Deadline _nextAt;
    private bool _isFailing;

    /// <summary>Raises each <see cref="PartitionCopy.DeletableTo"/>. While the position of any group is unknown, it raises none.</summary>
    public async Task FollowAsync(IEnumerable<PartitionCopy> copies)
    {
        if (!_nextAt.HasPassed) return;

        // The starts are taken before the positions. So a group that moves in between loses no record that the source still had for it.
        Dictionary<PartitionCopy, long> starts = copies
            .Where(copy => copy.SourceStart > Math.Max(copy.Start, copy.DeletableTo))
            .ToDictionary(copy => copy, copy => copy.SourceStart);
        if (starts.Count == 0) return;
        try
        {
            await GroupPosition.AwaitCoordinatorsAsync(clusters.Target);
            IEnumerable<string> topics = starts.Keys.Select(copy => copy.Name.Topic);
            IReadOnlyList<GroupPosition> positions = await GroupPosition.ListAsync(
                clusters.Target, topics, (group, error) => throw Refusal.Of(group, error, "this cluster does not show its offsets"));
            ILookup<TopicPartition, long> needed = positions.ToLookup(one => one.Partition, one => one.Offset);
            foreach ((PartitionCopy copy, long start) in starts)
                copy.DeletableTo = Math.Max(copy.DeletableTo, needed[copy.Name].Append(start).Min());
            _isFailing = false;
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            if (e is ConnectionLostException lost) clusters.Target.DropConnection(lost);
            if (!_isFailing) note($"the copies keep records that the source has deleted, because a group here may need them: {e.Message}");
            _isFailing = true;
        }

        _nextAt = Deadline.In(_isFailing ? PauseAfterFailure : Interval);
    }
}
