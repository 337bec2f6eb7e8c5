using System.Diagnostics;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>Some partitions could not be read for too long. The reader may continue, with or without them.</summary>
internal sealed class PartitionsUnavailableException(int[] partitions, string message) : ClientException(message)
{
    public int[] Partitions => partitions;
}

/// <summary>The topic's name now belongs to a new topic, where the reader's offsets mean nothing. The reader may continue.</summary>
internal sealed class TopicRecreatedException(string topic) : ClientException($"{topic} was deleted and created again");

/// <summary>
/// Caches the leaders of a topic's partitions. When a partition fails, its leader is forgotten until the metadata is refreshed. So the time
/// until that refresh is the partition's backoff. Calls must not overlap.
/// </summary>
/// <param name="patience">How long a partition may fail before the reader is told.</param>
internal sealed class TopicLeaders(KafkaCluster cluster, string topic, TimeSpan patience)
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(1);

    private readonly Dictionary<int, long> _failingSince = [];
    private Dictionary<int, int> _leaders = [];
    private Dictionary<int, int> _epochs = [];

    /// <summary>Empty if the brokers have no topic ids.</summary>
    public Guid TopicId { get; private set; }

    public int PartitionCount { get; private set; }

    public Deadline NextRefresh { get; private set; }

    /// <summary>Groups partitions by their leaders, in their order. Leaves out those that cannot be asked at the moment.</summary>
    /// <exception cref="ClientException">The topic does not exist or is a new one, or partitions stay without a leader.</exception>
    public async ValueTask<ILookup<int, int>> GroupByLeaderAsync(IReadOnlyCollection<int> partitions)
    {
        if (NextRefresh.HasPassed || partitions.Any(IsUnknown))
        {
            await RefreshAsync();
            OnFailure([.. partitions.Where(one => !_leaders.ContainsKey(one))], Refusal.Of(topic, KafkaError.LeaderNotAvailable).Message);
        }

        return partitions.Where(_leaders.ContainsKey).ToLookup(partition => _leaders[partition]);
    }

    /// <summary>Lets the next call ask another broker for the leaders.</summary>
    public void Invalidate()
    {
        cluster.ChangeBroker();
        NextRefresh = default;
    }

    /// <summary>Lets the next call ask for the leaders, but not this one, which does not answer.</summary>
    public void Invalidate(int silentLeader)
    {
        cluster.AvoidBroker(silentLeader);
        NextRefresh = default;
    }

    /// <summary>
    /// True if the known leader is older than an epoch that the reader has seen, so another broker may lead by now. If no broker names
    /// a newer leader in time, the partition's log was truncated. This method returns false shortly before the partition's timeout,
    /// because <see cref="OnFailure"/> restarts the clock at the timeout.
    /// </summary>
    public bool MayBeReplaced(int partition, int seenEpoch) => _epochs.GetValueOrDefault(partition, seenEpoch) < seenEpoch
        && (!_failingSince.ContainsKey(partition) || FailingFor(partition) < patience * 0.8);

    public void OnSuccess(int partition) => _failingSince.Remove(partition);

    /// <summary>Forgets the leaders of the partitions, and brings the next refresh forward.</summary>
    /// <exception cref="PartitionsUnavailableException">Some of the partitions have failed for too long.</exception>
    public void OnFailure(int[] partitions, string problem)
    {
        if (partitions.Length == 0) return;
        foreach (int partition in partitions)
        {
            _leaders.Remove(partition);
            _failingSince.TryAdd(partition, Stopwatch.GetTimestamp());
        }

        TimeSpan longestFailure = partitions.Max(FailingFor);
        if (longestFailure > BackoffMax) cluster.ChangeBroker(); // The broker that supplies the metadata may be out of date.
        // The backoff grows with the failure: it is half of the time that the failure has lasted, within limits.
        TimeSpan backoff = TimeSpan.FromTicks(Math.Clamp(longestFailure.Ticks / 2, RetryTimeout.Backoff.Ticks, BackoffMax.Ticks));
        NextRefresh = Deadline.Earlier(NextRefresh, Deadline.In(backoff));
        if (longestFailure <= patience) return;
        int[] overdue = [.. partitions.Where(partition => FailingFor(partition) > patience)];
        foreach (int partition in overdue) _failingSince[partition] = Stopwatch.GetTimestamp();
        throw new PartitionsUnavailableException(overdue, problem) { IsTemporary = true };
    }

    private bool IsUnknown(int partition) => !_leaders.ContainsKey(partition) && !_failingSince.ContainsKey(partition);

    private TimeSpan FailingFor(int partition) => Stopwatch.GetElapsedTime(_failingSince[partition]);

    private async Task RefreshAsync()
    {
        MetadataResponse.MetadataResponseTopic found = await cluster.RetryAsync(topic, async () =>
        {
            MetadataResponse.MetadataResponseTopic answer = (await cluster.MetadataAsync([topic], withIds: true)).Topics[0];
            return (answer, (KafkaError)answer.ErrorCode);
        });
        _leaders = found.Partitions.Where(one => one.LeaderId >= 0).ToDictionary(one => one.PartitionIndex, one => one.LeaderId);
        _epochs = found.Partitions.ToDictionary(one => one.PartitionIndex, one => one.LeaderEpoch);
        PartitionCount = found.Partitions.Count;
        NextRefresh = Deadline.In(MaxAge);
        if (found.TopicId == Guid.Empty || found.TopicId == TopicId) return;
        bool wasKnown = TopicId != Guid.Empty;
        TopicId = found.TopicId;
        if (wasKnown) throw new TopicRecreatedException(topic);
    }
}
