using Chronik.Broker.Operations;
using Chronik.Model;
using Chronik.Storage;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>A standby never reports its copy as newer than it is.</summary>
public sealed class CopyProgressTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;
    private static readonly PartitionId A = new(new TopicId(new Guid(1, 0, 0, new byte[8])), 0);
    private static readonly PartitionId B = new(A.Topic, 1);

    [Fact]
    public void A_copy_is_as_old_as_its_oldest_partition()
    {
        StandbyProgress progress = new(last: null);
        Assert.Equal(new StandbyCopy(null, At(0), 5), Compare(progress, 0, held: (10, 5), ends: (10, 10)));
        Assert.Equal(new StandbyCopy(At(0), At(2), 8), Compare(progress, 2, held: (20, 12), ends: (20, 20)));
        Assert.Equal(new StandbyCopy(At(2), At(4), 10), Compare(progress, 4, held: (30, 20), ends: (30, 30)));
        Assert.Equal(new StandbyCopy(At(6), At(6), 0), Compare(progress, 6, held: (30, 30), ends: (30, 30)));
    }

    [Fact]
    public void Without_leaders_the_age_of_a_copy_is_kept_across_restarts()
    {
        StandbyProgress progress = new(last: null);
        Compare(progress, 0, held: (10, 10), ends: (10, 10));
        StandbyCopy last = Compare(progress, 2, held: (10, 10), ends: (10, 17));
        Assert.Equal(new StandbyCopy(At(0), At(2), 7), last);
        Assert.Equal(last, Compare(progress, 4, held: (10, 10), ends: null));
        Assert.Equal(last, Compare(new StandbyProgress(last), 60, held: (10, 10), ends: null));
    }

    private static DateTimeOffset At(int seconds) => Start.AddSeconds(seconds);

    private static StandbyCopy Compare(StandbyProgress progress, int at, (long A, long B) held, (long A, long B)? ends)
    {
        Dictionary<PartitionId, KafkaOffset> said = [];
        if (ends is { } known) (said[A], said[B]) = (new KafkaOffset(known.A), new KafkaOffset(known.B));
        return progress.Compare([(A, new KafkaOffset(held.A)), (B, new KafkaOffset(held.B))], said, At(at));
    }
}
