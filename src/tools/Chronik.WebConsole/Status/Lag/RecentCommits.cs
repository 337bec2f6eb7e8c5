using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.WebConsole;

/// <summary>
/// The recent commits of one coordinator's groups, read from the end of its log. They show when each offset last advanced.
/// </summary>
internal sealed class RecentCommits
{
    private const int RecordsMax = 10_000;
    private const int ReadBytes = 256 << 10;

    private readonly Dictionary<(string Group, TopicPartition Partition), Pace> _paces = [];
    private readonly Dictionary<string, long> _membersChangedMs = [];
    private long? _firstRecordMs;

    /// <summary>Reads the log. The result knows nothing if the log cannot be read.</summary>
    /// <param name="view">A partition of __consumer_offsets; null if this node has lost it.</param>
    public static RecentCommits Of(PartitionView? view)
    {
        RecentCommits commits = new();
        if (view is null) return commits;
        try
        {
            KafkaOffset from = new(Math.Max(view.Log.LogStartOffset.Value, view.HighWatermark.Value - RecordsMax));
            KafkaOffset end = view.Log.Walk(from, view.HighWatermark, ReadBytes, (in RecordBatchView batch) => commits.Take(batch, view));
            return end < view.HighWatermark ? new RecentCommits() : commits;
        }
        catch (Exception e) when (e is StorageException or ProtocolException or InvalidDataException)
        {
            return new RecentCommits();
        }
    }

    /// <summary>How a group came to its committed offset; null if the log does not tell.</summary>
    public Pace? PaceOf(string group, TopicPartition partition, long offset)
    {
        if (_firstRecordMs is not { } firstRecordMs) return null;

        // Without a commit in the records that were read, the group has stood still at least since the first of these records.
        if (!_paces.TryGetValue((group, partition), out Pace pace)) pace = Pace.At(offset, firstRecordMs);
        return pace.Offset == offset ? pace.WithoutHistoryBefore(_membersChangedMs.GetValueOrDefault(group)) : null;
    }

    private static bool IsCommitted(in RecordBatchView batch, PartitionView view)
    {
        if (!batch.IsTransactional) return true;
        long openSince = view.Transactions.OpenSince(batch.ProducerId).Value;
        bool isOpen = openSince >= 0 && openSince <= batch.BaseOffset.Value;
        return !isOpen && !view.Transactions.IsAborted(batch.ProducerId, batch.BaseOffset);
    }

    private void Take(in RecordBatchView batch, PartitionView view)
    {
        if (batch.IsControl || !IsCommitted(batch, view)) return;
        foreach (RecordView record in batch.Records())
        {
            _firstRecordMs ??= record.Timestamp;

            // The key of each record begins with its type and its group. All types but offsets describe the members.
            KafkaReader key = new(record.Key.ToArray());
            short type = key.ReadInt16();
            string group = key.ReadString(flexible: false, "Group");
            if (type != OffsetCommitKey.RecordType) _membersChangedMs[group] = record.Timestamp;
            else TakeOffset(group, new TopicPartition(key.ReadString(flexible: false, "Topic"), key.ReadInt32()), record);
        }
    }

    private void TakeOffset(string group, TopicPartition partition, in RecordView record)
    {
        if (record.IsValueNull)
        {
            _paces.Remove((group, partition));
            return;
        }

        OffsetCommitValue commit = CoordinatorRecords.DecodeValue<OffsetCommitValue>(record.Value.ToArray());
        _paces[(group, partition)] = _paces.TryGetValue((group, partition), out Pace before)
            ? before.WithSample(commit.Offset, commit.CommitTimestamp)
            : Pace.At(commit.Offset, commit.CommitTimestamp);
    }
}
