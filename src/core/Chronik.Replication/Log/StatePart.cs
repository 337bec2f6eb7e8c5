using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Declares one of the <see cref="StateParts"/>.</summary>
/// <param name="Format">The byte that begins the part in a <see cref="ReplicaState"/>.</param>
/// <param name="Kind">The entries that create the part.</param>
internal abstract record StatePart(byte Format, EntryKind Kind)
{
    /// <summary>An empty part is not stored.</summary>
    public abstract bool IsEmptyIn(StateParts parts);

    public abstract void WriteTo(BinaryWriter writer, StateParts parts);
}

/// <param name="Of">Picks this part's value.</param>
internal sealed record StatePart<T>(
    byte Format, EntryKind Kind, Func<StateParts, T> Of, T Empty, Func<T, bool> IsEmpty, Func<BinaryReader, T> Read,
    Action<T, BinaryWriter> Write) : StatePart(Format, Kind)
{
    public override bool IsEmptyIn(StateParts parts) => IsEmpty(Of(parts));

    public override void WriteTo(BinaryWriter writer, StateParts parts) => Write(Of(parts), writer);

    public T ReadOrEmpty(Func<StatePart, BinaryReader?> find) => find(this) is { } reader ? Read(reader) : Empty;
}
