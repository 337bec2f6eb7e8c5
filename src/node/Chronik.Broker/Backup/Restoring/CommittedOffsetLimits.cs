using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Resets a group that has read beyond the restored records of a partition to their end, which consumers see as the partition's end.
/// The group then skips no record, and has no lag.
/// </summary>
internal static class CommittedOffsetLimits
{
    private const int CommitsInBatch = 200; // Each may have 4 KiB of the client's metadata.
    private const short OffsetVersion = 4;
    private const short ExpiringOffsetVersion = 1;

    /// <summary>Returns batches with corrected commits, or none when all offsets are valid.</summary>
    /// <param name="partition">The restored partition. Only those of __consumer_offsets contain commits.</param>
    /// <param name="view">Its complete content.</param>
    /// <param name="planOf">Returns the plan of a restored partition; null for another one.</param>
    /// <param name="nowMs">The current time.</param>
    public static IEnumerable<byte[]> Corrections(
        TopicPartition partition, PartitionView view, Func<TopicPartition, RestoredPartition?> planOf, long nowMs)
    {
        if (partition.Topic != TopicNames.ConsumerOffsets) yield break;
        Commits commits = new();
        CommittedRecords.ForEachBatch(view, commits.Take);
        RecordBatchBuilder batch = new();
        int count = 0;
        foreach ((byte[] key, byte[] value) in commits.Latest)
        {
            OffsetCommitValue commit = CoordinatorRecords.DecodeValue<OffsetCommitValue>(value);
            if (planOf(PartitionOf(key)) is not { } plan) continue;
            // If the partition is newer than the commits, they belong to a deleted topic of the same name, so the group starts over.
            KafkaOffset limit = plan.IsNewerThanOffsets ? plan.Begin : plan.End;
            if (commit.Offset <= limit.Value) continue;
            commit.Offset = limit.Value;
            commit.LeaderEpoch = LeaderEpoch.Unknown.Value;
            // Only version 1 of Kafka's record has a field for the expiry time.
            short version = commit.ExpireTimestamp >= 0 ? ExpiringOffsetVersion : OffsetVersion;
            batch.Add(nowMs, key, CoordinatorRecords.EncodeValue(commit, version));
            count++;
            if (count < CommitsInBatch) continue;
            yield return batch.Build();
            batch = new RecordBatchBuilder();
            count = 0;
        }

        if (count > 0) yield return batch.Build();
    }

    private static bool IsCommit(ReadOnlySpan<byte> key)
    {
        short type = CoordinatorRecords.TypeOf(key);
        return type == OffsetCommitKey.RecordType || type == LegacyOffsetCommitKey.RecordType;
    }

    private static TopicPartition PartitionOf(byte[] key)
    {
        if (CoordinatorRecords.TypeOf(key) == LegacyOffsetCommitKey.RecordType)
        {
            LegacyOffsetCommitKey legacy = CoordinatorRecords.DecodeKey<LegacyOffsetCommitKey>(key);
            return new TopicPartition(legacy.Topic, legacy.Partition);
        }

        OffsetCommitKey commit = CoordinatorRecords.DecodeKey<OffsetCommitKey>(key);
        return new TopicPartition(commit.Topic, commit.Partition);
    }

    /// <summary>The latest commit of each group and partition. Commits in a transaction count when the transaction is committed.</summary>
    private sealed class Commits
    {
        private readonly Dictionary<string, (byte[] Key, byte[]? Value)> _latest = [];
        private readonly Dictionary<long, List<(byte[] Key, byte[]? Value)>> _pendingByProducer = [];

        public IEnumerable<(byte[] Key, byte[] Value)> Latest =>
            _latest.Values.Where(commit => commit.Value is not null).Select(commit => (commit.Key, commit.Value!));

        public void Take(in RecordBatchView batch)
        {
            if (batch.IsControl)
            {
                if (TransactionMarkers.Read(batch) is not var (isCommit, _)) return;
                if (!_pendingByProducer.Remove(batch.ProducerId, out List<(byte[] Key, byte[]? Value)>? ended)) return;
                if (isCommit) ended.ForEach(SetLatest);
                return;
            }

            foreach (RecordView record in batch.Records())
            {
                if (!IsCommit(record.Key)) continue;
                (byte[] Key, byte[]? Value) commit = (record.Key.ToArray(), record.IsValueNull ? null : record.Value.ToArray());
                if (!batch.IsTransactional) SetLatest(commit);
                else if (_pendingByProducer.TryGetValue(batch.ProducerId, out List<(byte[] Key, byte[]? Value)>? open)) open.Add(commit);
                else _pendingByProducer.Add(batch.ProducerId, [commit]);
            }
        }

        private void SetLatest((byte[] Key, byte[]? Value) commit) => _latest[Convert.ToBase64String(commit.Key)] = commit;
    }
}
