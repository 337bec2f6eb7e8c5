using System.Collections.Immutable;

namespace Chronik.Replication;

/// <summary>The committed moves of a partition. State of its own log, like its batches. Immutable.</summary>
/// <param name="Open">By source: the move that may not have reached its target.</param>
/// <param name="Cursor">Null until the schedule's first move.</param>
internal sealed record MoveStates(ImmutableSortedDictionary<string, RecordMove> Open, ScheduleCursor? Cursor)
{
    public static readonly MoveStates Empty = new(ImmutableSortedDictionary.Create<string, RecordMove>(StringComparer.Ordinal), null);

    public bool IsEmpty => Open.IsEmpty && Cursor is null;

    public static MoveStates ReadFrom(BinaryReader reader)
    {
        MoveStates states = Empty;
        for (int left = reader.ReadInt32(); left > 0; left--) states = states.With(MoveChange.ReadFrom(reader));
        return states;
    }

    /// <summary>Applying several entries a second time, in their order, changes nothing.</summary>
    public MoveStates With(MoveChange change) =>
        new(change.Open is null ? Open.Remove(change.Source) : Open.SetItem(change.Source, change.Open), change.Cursor ?? Cursor);

    /// <summary>Writes the changes that lead to this state.</summary>
    public void WriteTo(BinaryWriter writer)
    {
        writer.Write(1 + Open.Count);
        writer.Write(new MoveChange(MoveChange.Schedule, null) { Cursor = Cursor }.ToBytes());
        foreach ((string source, RecordMove move) in Open) writer.Write(new MoveChange(source, move).ToBytes());
    }
}
