namespace Chronik.Schemas;

/// <summary>Finds the message that a record names. Most clients count a map as a nested message, and some do not.</summary>
/// <remarks>
/// A path holds a message's index at each level of nesting. A map field implicitly declares a nested message for its entries. So one path
/// can mean two messages, depending on whether the client has counted these entry messages.
/// </remarks>
internal static class ProtoPaths
{
    /// <summary>The meanings of a path, the more common one first. Other is null unless there are two.</summary>
    public static (ProtoMessage? Usual, ProtoMessage? Other) FindMessages(ProtoFile file, ReadOnlySpan<int> path)
    {
        if (path.IsEmpty) return (SkippingMaps(file, 0), null);
        ProtoScope? counting = file;
        ProtoScope? skipping = file;
        foreach (int index in path)
        {
            counting = CountingMaps(counting, index);
            skipping = SkippingMaps(skipping, index);
        }

        counting ??= skipping;
        return ((ProtoMessage?)counting, skipping == counting ? null : (ProtoMessage?)skipping);
    }

    /// <summary>The meanings that the data fits. A message that knows all fields of the data wins over one that does not.</summary>
    public static ProtoMessage[] MessagesThatFit(ProtoMessage usual, ProtoMessage other, byte[] data)
    {
        ProtoMessage[] valid = Array.FindAll([usual, other], type => ProtoValidator.Validate(type, data) is null);
        ProtoMessage[] knowingAllFields =
            Array.FindAll(valid, type => new ProtoData(new ProtoValue(0, data)).Numbers.All(type.ByNumber.ContainsKey));
        return knowingAllFields is [] ? valid : knowingAllFields;
    }

    private static ProtoMessage? CountingMaps(ProtoScope? scope, int index)
    {
        if (scope is null || (uint)index >= scope.Messages.Count) return null;

        // No record is a map's entry, so an index that hits one is from a client that skips them.
        return scope.Messages[index].IsMapEntry ? SkippingMaps(scope, index) : scope.Messages[index];
    }

    private static ProtoMessage? SkippingMaps(ProtoScope? scope, int index)
    {
        if (scope is null) return null;
        foreach (ProtoMessage message in scope.Messages)
        {
            if (message.IsMapEntry) continue;
            if (index == 0) return message;
            index--;
        }

        return null;
    }
}
