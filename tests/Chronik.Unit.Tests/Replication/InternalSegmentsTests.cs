using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>Nothing deletes the segments of a coordinator's log by their age, so their number must depend on its size.</summary>
public sealed class InternalSegmentsTests : ReplicaRig
{
    [Theory]
    [InlineData(false, 100, 6)]
    [InlineData(true, 100, 1)]
    [InlineData(true, 600_000, 3)]
    public void An_internal_log_closes_an_old_segment_only_when_it_has_a_megabyte(bool isInternal, int bytes, int segments)
    {
        Config = Config with { IsInternal = isInternal };
        LeadAlone();
        for (int month = 0; month < 6; month++)
        {
            _time.Advance(TimeSpan.FromDays(30));
            byte[] batch = new RecordBatchBuilder().Add(Node.NowMs, null, new byte[bytes]).Build();
            _replica.Append(new BatchAppend(_buffers.Copy(batch), RequiredAcks.All, new Answers(), 0));
            RunTasks();
            CompleteWrites();
        }

        Assert.Equal(new KafkaOffset(6), _replica.View.HighWatermark);
        Assert.Equal(segments, _disk.List($"/data/logs/{Group}").Count(file => file.Name.EndsWith(".log", StringComparison.Ordinal)));
    }
}
