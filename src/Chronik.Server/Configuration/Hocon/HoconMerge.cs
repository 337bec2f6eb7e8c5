namespace Chronik.Server.Configuration.Hocon;

/// <summary>Merges a second assignment to a key with the first, and joins the adjacent pieces of a value.</summary>
internal static class HoconMerge
{
    /// <summary>
    /// Assigns a key. Two objects are merged; any other value replaces the old one. If the new value has a substitution, the old value is
    /// kept behind it until the substitution is resolved: it may turn out to be an object, or refer to the old value.
    /// </summary>
    public static void Assign(HoconObject target, string key, HoconValue value)
    {
        if (!target.Members.TryGetValue(key, out HoconValue? existing))
        {
            target.Members.Add(key, value);
        }
        else if (existing.State == HoconState.Plain && value.State == HoconState.Plain)
        {
            if (existing.Object is { } older && value.Object is { } newer)
            {
                foreach ((string? childKey, HoconValue? child) in newer.Members) Assign(older, childKey, child);
            }
            else
            {
                Replace(existing, value);
                target.Members[key] = value;
            }
        }
        else
        {
            target.Members[key] = Deferred(value, ChainOnto(existing, value.Previous));
        }
    }

    /// <summary>
    /// Sets <see cref="HoconValue.ReplacedValue"/> of a value that replaces an old one: to the old value if exactly one of the two is an
    /// object, and otherwise to the value that the old one remembered.
    /// </summary>
    public static void Replace(HoconValue old, HoconValue value) =>
        value.ReplacedValue = (old.Object is null) != (value.Object is null) ? old : old.ReplacedValue;

    /// <summary>Returns a new object: <paramref name="older"/>, overridden by <paramref name="newer"/>.</summary>
    public static HoconObject Merge(HoconObject older, HoconObject newer)
    {
        HoconObject result = Copy(older);
        foreach ((string? key, HoconValue? value) in newer.Members) Assign(result, key, value);
        return result;
    }

    /// <summary>
    /// Makes one value of its pieces: merges objects, concatenates lists, joins text. Drops spaces before and after text. Throws if the
    /// pieces have different kinds.
    /// </summary>
    public static void Join(HoconValue value, Func<string, Exception> error)
    {
        List<HoconPiece> pieces = value.Pieces;
        while (pieces is [.., HoconText { IsBlank: true }]) pieces.RemoveAt(pieces.Count - 1);
        while (pieces is [HoconText { IsBlank: true }, ..]) pieces.RemoveAt(0);
        if (pieces.Count <= 1) return;
        HoconObject? merged = null;
        HoconList? chained = null;
        bool hasText = false;
        foreach (HoconPiece piece in pieces)
        {
            switch (piece)
            {
                case HoconObject child:
                    merged = merged is null ? child : Merge(merged, child);
                    break;
                case HoconList list:
                    chained ??= new HoconList();
                    chained.Items.AddRange(list.Items);
                    break;
                case HoconText { IsBlank: false }:
                    hasText = true;
                    break;
            }
        }

        int kinds = (merged is null ? 0 : 1) + (chained is null ? 0 : 1) + (hasText ? 1 : 0);
        if (kinds > 1) throw error("an object, a list and text cannot be joined in one value");
        if (merged is not null) value.Become(merged);
        else if (chained is not null) value.Become(chained);
    }

    /// <summary>Also copies nested objects, so that assignments to the copy do not change the original.</summary>
    public static HoconObject Copy(HoconObject source)
    {
        HoconObject copy = new();
        foreach ((string? key, HoconValue? value) in source.Members)
        {
            copy.Members.Add(key, value.State == HoconState.Plain && value.Object is { } child
                ? new HoconValue([Copy(child)], value.Place) { ReplacedValue = value.ReplacedValue }
                : value);
        }

        return copy;
    }

    /// <summary>Copies a chain of previous values, and adds the existing value as the oldest.</summary>
    private static HoconValue ChainOnto(HoconValue existing, HoconValue? previous) =>
        previous is null ? existing : Deferred(previous, ChainOnto(existing, previous.Previous));

    private static HoconValue Deferred(HoconValue value, HoconValue previous) =>
        new([.. value.Pieces], value.Place) { Previous = previous, State = HoconState.Deferred };
}
