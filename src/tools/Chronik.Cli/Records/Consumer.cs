using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Cli;

/// <summary>Reads partitions of a topic from all their leaders at the same time, and prints committed records.</summary>
internal sealed class Consumer(KafkaCluster cluster, string topic, RecordOutput output)
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    private readonly Fetcher _fetcher = new(cluster, topic) { AnswerBytes = 16 << 20 };
    private Dictionary<int, long> _nextOffsets = [];

    /// <summary>Whether a reading without end includes partitions that are added.</summary>
    public bool ReadsAllPartitions { get; init; }

    /// <summary>If set, records that were resent for other groups are skipped. A reading without a group shows all records.</summary>
    public string? Group { get; init; }

    /// <summary>True once the wanted number of records was printed.</summary>
    public bool HasEnough => output.HasEnough;

    /// <summary>The offset after the last record that was printed or did not match, by partition.</summary>
    public IReadOnlyDictionary<int, long> NextOffsets => _nextOffsets;

    /// <param name="from">The first offset to read, by partition.</param>
    /// <param name="ends">The offset to stop at, by partition; null to read without end.</param>
    /// <param name="tick">Called every second. Returns false to stop reading.</param>
    /// <exception cref="ClientException">A partition could not be read for as long as --timeout.</exception>
    public async Task ReadAsync(
        IReadOnlyDictionary<int, long> from, IReadOnlyDictionary<int, long>? ends, Func<Task<bool>>? tick = null)
    {
        _nextOffsets = new(from);
        Deadline nextTick = Deadline.In(TickInterval);
        while (!HasEnough)
        {
            if (ends is null && ReadsAllPartitions) AddNewPartitions();
            Dictionary<int, long> unfinished = _nextOffsets.Where(one => ends is null || one.Value < ends[one.Key]).ToDictionary();
            if (unfinished.Count == 0) return;
            Print(await _fetcher.FetchAsync(unfinished), isEndless: ends is null);
            if (tick is null || !nextTick.HasPassed) continue;
            nextTick = Deadline.In(TickInterval);
            if (!await tick()) return;
        }
    }

    private void AddNewPartitions()
    {
        // Partitions are numbered from 0 without gaps, so the count is the number of the next one.
        while (_nextOffsets.Count < _fetcher.PartitionCount) _nextOffsets[_nextOffsets.Count] = 0;
    }

    private void Print(IReadOnlyList<FetchedPartition> answers, bool isEndless)
    {
        lock (output.PrintLock)
        {
            foreach (FetchedPartition answer in answers)
                _nextOffsets[answer.Partition] = answer.Read((in _, in record) => Print(answer.Partition, record));
            output.Flush(); // Ctrl-C may end any of the next steps. Records that count as read must be printed by then.

            // An endless read with a wrong filter would look like a quiet topic. So once all existing records are read, the output explains
            // why none has matched.
            bool isCaughtUp = answers.Count > 0
                && answers.All(one => one.RestartAt is null && _nextOffsets[one.Partition] >= one.StableEnd);
            if (isEndless && isCaughtUp) output.ExplainNoMatch(hasReadAll: false);
        }
    }

    /// <summary>Returns false, without taking the record, once enough records are printed.</summary>
    private bool Print(int partition, in RecordView record)
    {
        if (HasEnough) return false;
        bool isForOthers = Group is not null && record.HeaderText(ResentHeader.Name) is not null
            && ResentHeader.IsForOthers(ReadRecord.Of(partition, record), topic, Group);
        if (!isForOthers) output.PrintIfMatching(topic, partition, record);
        _nextOffsets[partition] = record.Offset.Value + 1;
        return true;
    }
}
