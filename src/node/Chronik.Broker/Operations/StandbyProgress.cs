using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Operations;

/// <summary>
/// Compares this standby's logs with the leaders. A partition is complete as of the time when its leader was asked, once all records that
/// were committed then have arrived here.
/// </summary>
/// <param name="last">The result that an earlier process stored, or null.</param>
internal sealed class StandbyProgress(StandbyCopy? last)
{
    private Dictionary<PartitionId, PartitionProgress> _partitions = [];
    private StandbyCopy _result = last ?? new StandbyCopy(null, null, 0);

    /// <summary>Takes the leaders' answers.</summary>
    /// <param name="held">
    /// Every partition of the cluster, with the end of the committed records here; unknown while the replica is being restored.
    /// </param>
    /// <param name="ends">The end of the committed records at each leader that answered.</param>
    /// <param name="askedAt">When the leaders were asked.</param>
    public StandbyCopy Compare(
        IReadOnlyCollection<(PartitionId Group, KafkaOffset End)> held,
        IReadOnlyDictionary<PartitionId, KafkaOffset> ends,
        DateTimeOffset askedAt)
    {
        Dictionary<PartitionId, PartitionProgress> partitions = new(held.Count);
        DateTimeOffset? completeAt = askedAt;
        long missing = 0;
        foreach ((PartitionId partitionId, KafkaOffset end) in held)
        {
            // A new partition had no records at the last comparison, so it starts as complete as the whole standby was then.
            if (!_partitions.TryGetValue(partitionId, out PartitionProgress? progress))
                progress = new PartitionProgress { CompleteAt = _result.CompleteAt };
            partitions.Add(partitionId, progress);
            if (ends.TryGetValue(partitionId, out KafkaOffset leaderEnd)) progress.LatestAnswer = (leaderEnd, askedAt);
            missing += progress.Advance(end);
            // The standby is complete as of the earliest time of all partitions. One unknown time makes the result unknown.
            if (completeAt is not null && (progress.CompleteAt is null || progress.CompleteAt < completeAt))
                completeAt = progress.CompleteAt;
        }

        _partitions = partitions;
        // Until a leader has answered this process, the stored number of missing records stays.
        bool hasAnswers = partitions.Values.Any(progress => progress.LatestAnswer is not null);
        _result = new StandbyCopy(completeAt, ends.Count > 0 ? askedAt : _result.HeardAt, hasAnswers ? missing : _result.MissingRecords);
        return _result;
    }

    private sealed class PartitionProgress
    {
        private (KafkaOffset End, DateTimeOffset At)? _goal; // An earlier answer of the leader that the replica has not reached yet.

        public DateTimeOffset? CompleteAt { get; set; }

        public (KafkaOffset End, DateTimeOffset At)? LatestAnswer { get; set; }

        /// <summary>
        /// Moves <see cref="CompleteAt"/> forward if the replica's end, <paramref name="held"/>, has reached an answer of the leader. A
        /// busy replica may never reach the latest answer, so an earlier answer stays the goal until it is reached.
        /// </summary>
        /// <returns>The number of missing records.</returns>
        public long Advance(KafkaOffset held)
        {
            if (LatestAnswer is not { } latest) return 0;
            _goal ??= latest;
            if (held >= _goal.Value.End)
            {
                CompleteAt = held >= latest.End ? latest.At : _goal.Value.At;
                _goal = held >= latest.End ? null : latest;
            }

            return Math.Max(0, latest.End.Value - Math.Max(0, held.Value));
        }
    }
}
