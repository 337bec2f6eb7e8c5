using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>Tells consumers where a leader epoch ends, so that they notice lost records (KIP-320). Thread-safe.</summary>
/// <remarks>
/// A program may have stored an imported offset with a leader epoch of the source. This log does not know those epochs, so every epoch
/// reaches at least to the imported end.
/// </remarks>
internal sealed class EpochEnds(int partition)
{
    private volatile ParsedEnd? _parsed;

    /// <summary>As <see cref="EpochHistory.EndOffsetFor"/>.</summary>
    /// <param name="position">The consumer's next offset, if it has said so.</param>
    public (LeaderEpoch Epoch, KafkaOffset End) Find(PartitionView view, LeaderEpoch epoch, KafkaOffset? position = null)
    {
        (LeaderEpoch Epoch, KafkaOffset End) own = view.Epochs.EndOffsetFor(epoch, view.Epoch, view.LogEndOffset);
        if (epoch.Value < 0 || ImportedEnd(view.Config) is not { } importedEnd) return own;
        return own.End < importedEnd || position <= importedEnd ? (epoch, importedEnd) : own;
    }

    /// <summary>An unfinished copy has no bound. Null for a partition that was not imported.</summary>
    private KafkaOffset? ImportedEnd(TopicConfig config)
    {
        if (config.ImportSource is not null) return new KafkaOffset(long.MaxValue);
        if (config.ImportedEnds.Length == 0) return null;
        if (_parsed is { } known && ReferenceEquals(known.Setting, config.ImportedEnds)) return known.End;
        long[] ends = ImportConfigs.ParseNumbers(config.ImportedEnds);
        KafkaOffset? end = partition < ends.Length ? new KafkaOffset(ends[partition]) : null;
        _parsed = new ParsedEnd(config.ImportedEnds, end);
        return end;
    }

    private sealed record ParsedEnd(string Setting, KafkaOffset? End);
}
