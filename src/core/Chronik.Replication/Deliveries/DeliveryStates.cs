using System.Collections.Immutable;

namespace Chronik.Replication;

/// <summary>The committed deliveries of a partition. State of its own log, like its batches. Immutable.</summary>
/// <param name="Open">By source: the delivery that may not have reached its target.</param>
/// <param name="Cursor">Null until the schedule's first delivery.</param>
internal sealed record DeliveryStates(ImmutableSortedDictionary<string, Delivery> Open, ScheduleCursor? Cursor)
{
    public static readonly DeliveryStates Empty = new(ImmutableSortedDictionary.Create<string, Delivery>(StringComparer.Ordinal), null);

    public bool IsEmpty => Open.IsEmpty && Cursor is null;

    public static DeliveryStates ReadFrom(BinaryReader reader)
    {
        DeliveryStates states = Empty;
        for (int left = reader.ReadInt32(); left > 0; left--) states = states.With(DeliveryChange.ReadFrom(reader));
        return states;
    }

    /// <summary>Applying several entries a second time, in their order, changes nothing.</summary>
    public DeliveryStates With(DeliveryChange change)
    {
        Delivery? open = change.Open;
        if (change.Replaces && Open.TryGetValue(change.Source, out Delivery? former)) open = open! with { FormerMs = former.MadeAtMs };
        return new(open is null ? Open.Remove(change.Source) : Open.SetItem(change.Source, open), change.Cursor ?? Cursor);
    }

    /// <summary>Writes the changes that lead to this state.</summary>
    public void WriteTo(BinaryWriter writer)
    {
        writer.Write(1 + Open.Count);
        writer.Write(new DeliveryChange(DeliveryChange.Schedule, null) { Cursor = Cursor }.ToBytes());
        foreach ((string source, Delivery delivery) in Open) writer.Write(new DeliveryChange(source, delivery).ToBytes());
    }
}
