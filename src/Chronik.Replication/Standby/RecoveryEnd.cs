using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>Builds the batches that skip offsets at the end of a log after a restore or a take-over.</summary>
internal static class RecoveryEnd
{
    /// <summary>Empty batches that cover the offsets up to before <paramref name="to"/>. A batch counts its offsets in 32 bits.</summary>
    internal static IEnumerable<byte[]> Holes(KafkaOffset from, KafkaOffset to, LeaderEpoch epoch)
    {
        while (from < to)
        {
            long offsets = Math.Min(to - from, int.MaxValue);
            byte[] hole = new byte[EmptyBatch.Bytes];
            EmptyBatch.WriteHole(hole, from, from + (offsets - 1), epoch);
            yield return hole;
            from += offsets;
        }
    }
}
