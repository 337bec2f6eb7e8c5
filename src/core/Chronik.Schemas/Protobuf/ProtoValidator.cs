using System.Buffers;
using System.Text.Unicode;

namespace Chronik.Schemas;

/// <summary>Checks data against a message; without allocating, if it is valid. Unknown fields pass if they are well-formed.</summary>
internal static class ProtoValidator
{
    private const int RequiredOnStack = 512;

    public static string? Validate(ProtoMessage type, ReadOnlySpan<byte> data) =>
        Message(type, data, 1) is { } problem ? type.Name + problem : null;

    // A problem has the form ".field.inner: text". Each level of the recursion prepends the name of its field.
    private static string? Message(ProtoMessage type, ReadOnlySpan<byte> data, int depth)
    {
        if (depth > SchemaLimits.Depth) return $": {ProtoLimits.TooDeep}";
        int count = type.Required.Count;
        bool[]? rented = count > RequiredOnStack ? ArrayPool<bool>.Shared.Rent(count) : null;
        Span<bool> seenRequired = rented is null ? stackalloc bool[count] : rented.AsSpan(0, count);
        seenRequired.Clear();
        string? problem = Fields(type, data, depth, seenRequired);
        int missing = seenRequired.IndexOf(false);
        if (rented is not null) ArrayPool<bool>.Shared.Return(rented);
        return problem ?? (missing < 0 ? null : $".{type.Required[missing].Name}: The required field is missing.");
    }

    private static string? Fields(ProtoMessage type, ReadOnlySpan<byte> data, int depth, Span<bool> seenRequired)
    {
        ProtoReader reader = new(data);
        while (reader.HasMore)
        {
            if (reader.ReadTag(out int number, out ProtoWire wire) is { } badTag) return $": {badTag}";
            type.ByNumber.TryGetValue(number, out ProtoField? field);
            if (reader.ReadValue(number, wire, depth, out _, out Range content) is { } badValue)
                return field is null ? $": {badValue}" : $".{field.Name}: {badValue}";
            if (field is null) continue;
            if (ValidateValue(field, wire, data[content], depth) is { } problem) return $".{field.Name}{problem}";
            if (field.Label == ProtoLabel.Required) seenRequired[field.RequiredIndex] = true;
        }

        return null;
    }

    public static string? ValidateValue(ProtoField field, ProtoWire wire, ReadOnlySpan<byte> content, int depth)
    {
        if (!field.Accepts(wire)) return $": The data has wire type {(int)wire}, but {field.TypeName} needs {(int)field.Wire}.";
        if (field.Message is not null) return Message(field.Message, content, depth + 1);
        if (field.Type == ProtoType.String) return Utf8.IsValid(content) ? null : ": The string is not valid UTF-8.";
        if (wire == field.Wire) return null;
        ProtoReader packed = new(content);
        while (packed.HasMore)
        {
            if (packed.ReadNumber(field.Wire, out _) is { } problem) return $": {problem}";
        }

        return null;
    }
}
