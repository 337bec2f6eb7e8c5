using Chronik.Broker.Controller;
using Chronik.Metadata;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class ReportedSizesTests
{
    [Fact]
    public void A_partition_counts_in_full_unless_a_recent_report_has_its_size()
    {
        FakeTimeProvider time = new();
        ReportedSizes sizes = new(time);
        TopicId topic = new(Guid.NewGuid());
        NodeDescribed older = new("0.5.0", new DiskStatus("/data", 9, 8, null), [], []);
        NodeDescribed leader = older with { Sizes = [new(topic, new Dictionary<int, long> { [0] = 16 << 20 })] };
        Assert.True(sizes.AreDue);
        sizes.Record([older, leader, leader]);
        Assert.Equal((0.25, 1, false), (WeightOf(0), WeightOf(1), sizes.AreDue));
        time.Advance(TimeSpan.FromSeconds(5));
        sizes.ForgetIfOld();
        Assert.Equal((0.25, true), (WeightOf(0), sizes.AreDue));
        time.Advance(TimeSpan.FromSeconds(5));
        sizes.ForgetIfOld();
        Assert.Equal(1, WeightOf(0));

        double WeightOf(int partition) => sizes.Weights.Of(new PartitionId(topic, partition));
    }
}
