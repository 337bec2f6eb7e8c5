using Chronik.Broker.Coordinators;
using Chronik.Groups;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>Orders for a share group while the second of three partitions has no leader.</summary>
public sealed class ShareRetriesTests
{
    [Theory]
    [InlineData(ShareOrderKind.Describe, 2, KafkaError.None)]
    [InlineData(ShareOrderKind.Reset, 2, KafkaError.None)]
    [InlineData(ShareOrderKind.Delete, 2, KafkaError.None)]
    [InlineData(ShareOrderKind.Begin, 2, KafkaError.NotLeaderOrFollower)]
    [InlineData(ShareOrderKind.Describe, int.MaxValue, KafkaError.LeaderNotAvailable)]
    internal async Task An_administrator_waits_for_an_election_but_not_for_ever(ShareOrderKind kind, int failures, KafkaError expected)
    {
        FakeTimeProvider time = new();
        int[] asked = new int[3];
        TopicId topic = new(Guid.NewGuid());
        ShareOrder order = new(1, "g", kind, [.. Enumerable.Range(0, 3).Select(i => new SharePlace(new PartitionId(topic, i)))]);
        Task<IReadOnlyList<ShareAnswer>> sent = ShareRetries.SendAsync(
            order, rest => Task.FromResult<IReadOnlyList<ShareAnswer>>([.. rest.Partitions.Select(Answer)]), new InstantTime(time));
        Assert.Equal([KafkaError.None, expected, KafkaError.OffsetOutOfRange], (await sent).Select(answer => answer.Error));
        Assert.Equal((1, 1), (asked[0], asked[2]));

        ShareAnswer Answer(SharePlace place) => new((place.Partition.Partition, ++asked[place.Partition.Partition]) switch
        {
            (1, 1) => KafkaError.NotLeaderOrFollower,
            (1, int attempt) when attempt <= failures => KafkaError.LeaderNotAvailable,
            (2, _) => KafkaError.OffsetOutOfRange,
            _ => KafkaError.None,
        });
    }

    /// <summary>Each delay passes at once.</summary>
    private sealed class InstantTime(FakeTimeProvider time) : TimeProvider
    {
        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            time.Advance(dueTime);
            return System.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
