using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>The copy of a topic with <c>compact,delete</c> gets one record for each of the last 1,000 days.</summary>
public sealed class ImportedSegmentsTests : ReplicaRig
{
    private const long DayMs = 86_400_000;
    private const int Days = 1_000;

    [Theory]
    [InlineData(-1, 1, 0, 0)]
    [InlineData(400 * DayMs, 21, 580, 600)]
    public void Few_segments_are_enough_and_old_records_still_expire(long retentionMs, int segmentsMax, int startMin, int startMax)
    {
        Config = Config with
        {
            ImportSource = "source",
            IsCompacted = true,
            RetentionMs = retentionMs,
            SegmentMs = DayMs / 2,
            MaxCompactionLagMs = long.MaxValue,
            MayBeOutdated = false,
        };
        LeadAlone();
        long firstMs = _time.GetUtcNow().ToUnixTimeMilliseconds() - (Days * DayMs);
        for (int day = 0; day < Days; day++)
        {
            // The source's compaction has usually removed the first offset.
            byte[] batch = day == 0
                ? EmptyBatch.Holes(KafkaOffset.Zero, new KafkaOffset(1), LeaderEpoch.Unknown).Single()
                : new RecordBatchBuilder().Add(firstMs + (day * DayMs), [1], [2]).Build();
            _replica.Append(new BatchAppend(_buffers.Copy(batch), RequiredAcks.All, new Answers(), 0) { IsImported = true });
            RunTasks();
            CompleteWrites();
        }

        Assert.Equal(Days, _replica.View.HighWatermark.Value);
        Assert.InRange(_replica.View.Log.Segments.Length, 1, segmentsMax);
        _replica.ApplyRetention();
        CompleteWrites();
        Assert.InRange(_replica.View.LogStartOffset.Value, startMin, startMax);
    }
}
