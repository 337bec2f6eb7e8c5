using System.Text;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>How far compaction had come. An index is only right for a log that has lost the same records.</summary>
internal readonly record struct CleanedOffsets(KafkaOffset CleanedTo, KafkaOffset TombstonesTo)
{
    public static CleanedOffsets Of(PartitionLog log) => new(log.Cleaning.CleanedTo, log.Cleaning.TombstonesTo);
}

/// <summary>The first block of a saved index. See docs/internals/formats.md.</summary>
/// <param name="Kind">Differs between indexes with versions, without, and of each header.</param>
internal readonly record struct SavedIndexHeader(KeyHash Hash, long Kind, CleanedOffsets Cleaned)
{
    private const long Version = 1;

    public static SavedIndexHeader Of(KeyIndex index, CleanedOffsets cleaned) =>
        new(index.Hash, KindOf(index.Hash, index.HasVersions, index.Header), cleaned);

    public static long KindOf(KeyHash hash, bool hasVersions, string? header)
    {
        if (header is null) return hasVersions ? 1 : 0;
        return (long)hash.Compute(Encoding.UTF8.GetBytes(header)).Low;
    }

    /// <exception cref="IOException">The file cannot be read, or has another format.</exception>
    public static SavedIndexHeader Read(BlockReader file)
    {
        long version = file.Read();
        if (version != Version) throw new IOException($"it has format version {version}, and this program reads {Version}");
        KeyHash hash = new((ulong)file.Read(), (ulong)file.Read());
        return new SavedIndexHeader(hash, file.Read(), new CleanedOffsets(new KafkaOffset(file.Read()), new KafkaOffset(file.Read())));
    }

    public void Write(BlockWriter file)
    {
        ReadOnlySpan<long> numbers = [Version, (long)Hash.Key0, (long)Hash.Key1, Kind, Cleaned.CleanedTo.Value, Cleaned.TombstonesTo.Value];
        foreach (long number in numbers) file.Write(number);
        file.EndBlock();
    }
}

/// <summary>The part of the log that one saved table has. Writes go on while an index is saved, so each table has its own.</summary>
/// <param name="Epoch">Of the record before the end. Two logs with the same epoch at an offset are equal up to there.</param>
internal readonly record struct SavedRange(KafkaOffset Start, KafkaOffset End, LeaderEpoch Epoch)
{
    public static SavedRange Of(StateMachine machine, KafkaOffset end) =>
        new(machine.Log.LogStartOffset, end, machine.Epochs.EpochAt(new KafkaOffset(end.Value - 1)));

    public static SavedRange Read(BlockReader file) =>
        new(new KafkaOffset(file.Read()), new KafkaOffset(file.Read()), new LeaderEpoch((int)file.Read()));

    public bool Fits(StateMachine machine) =>
        Start <= machine.Log.LogStartOffset && End <= machine.Log.NextOffset && Epoch == Of(machine, End).Epoch;

    public void Write(BlockWriter file)
    {
        file.Write(Start.Value);
        file.Write(End.Value);
        file.Write(Epoch.Value);
    }
}
