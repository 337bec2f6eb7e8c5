using System.Text.RegularExpressions;
using Chronik.Broker;
using Chronik.Gateway.Tests;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Server.Tests.Metrics;

namespace Chronik.Server.Tests;

public sealed class WrongClockTests
{
    [Fact]
    public async Task A_leader_whose_clock_jumps_ahead_deletes_only_old_records_and_shows_its_offset()
    {
        ShiftedClock[] clocks = [new(), new(), new()];
        await using TestCluster cluster = new() { Clocks = id => clocks[id - 1] };
        for (int id = 1; id <= clocks.Length; id++) await cluster.BeginAsync(id, clocks.Length);
        foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "t", 1, 1);
        ChronikHost leader = await cluster.LeaderAsync("t");
        await Eventually.TrueAsync(() => leader.Node!.Metadata.Topics.ContainsKey("t"));
        using KafkaClient client = await KafkaClient.ConnectAsync(leader.KafkaEndpoints[0]);
        foreach (int days in (int[])[-30, 0])
        {
            byte[] batch = new RecordBatchBuilder().Add(DateTimeOffset.UtcNow.AddDays(days).ToUnixTimeMilliseconds(), null, [1]).Build();
            await client.CallAsync(KafkaClient.Produce("t", batch), 9);
        }

        clocks[leader.Node!.Id.Value - 1].Shift = TimeSpan.FromDays(365);
        await Eventually.TrueAsync(() =>
        {
            ((ChronikNode)leader.Node).NoteTime();
            return Start() > 0;
        });

        Assert.Equal(1, Start());
        await Eventually.TrueAsync(
            async () => Regex.IsMatch((await Scrape.OfAsync(leader)).Text, @"\nchronik_clock_offset_seconds\S* 3153\d{4}\b"));

        long Start() => leader.Node.Find(new TopicPartition("t", 0))!.View.LogStartOffset.Value;
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }
}
