namespace Chronik.Protocol.Generator;

/// <summary>The names and conditions in the generated code.</summary>
internal static class Names
{
    /// <summary>The C# type of a field, or of one element if the field is an array.</summary>
    public static string ElementType(Field field) => field.Kind switch
    {
        WireKind.Bool => "bool",
        WireKind.Int8 => "sbyte",
        WireKind.Int16 => "short",
        WireKind.UInt16 => "ushort",
        WireKind.Int32 => "int",
        WireKind.Int64 => "long",
        WireKind.Float64 => "double",
        WireKind.Uuid => "Guid",
        WireKind.String => "string",
        WireKind.Bytes => "ReadOnlyMemory<byte>",
        WireKind.Records => "Records",
        _ => field.StructName!,
    };

    public static string TypeOf(Field field)
    {
        string type = field.IsArray ? $"List<{ElementType(field)}>" : ElementType(field);
        return field.IsNullable ? type + "?" : type;
    }

    /// <summary>True for lists and structs that are never null: their properties create the object on first use.</summary>
    public static bool IsLazy(Field field) => !field.IsNullable && (field.IsArray || field.Kind == WireKind.Struct);

    /// <summary>The backing field of a lazy property.</summary>
    public static string Backing(Field field) => "_" + char.ToLowerInvariant(field.Name[0]) + field.Name.Substring(1);

    /// <summary>The member to read when writing. Never a lazy property, which would create an object.</summary>
    public static string StorageMemberOf(Field field) => IsLazy(field) ? Backing(field) : field.Name;

    /// <summary>The name of a local variable. The suffix keeps it from being a keyword.</summary>
    public static string Local(Field field, string suffix) => char.ToLowerInvariant(field.Name[0]) + field.Name.Substring(1) + suffix;

    /// <summary>
    /// A condition that limits the versions of <paramref name="within"/> to <paramref name="range"/>; empty when all are in it.
    /// </summary>
    public static string Condition(VersionRange range, VersionRange within)
    {
        if (range.Covers(within)) return "";
        if (range.IsEmpty) return "false";
        if (range.Low == range.High) return $"version == {range.Low}";
        if (range.Low <= within.Low) return $"version <= {range.High}";
        if (range.High >= within.High) return $"version >= {range.Low}";
        return $"version is >= {range.Low} and <= {range.High}";
    }

    /// <summary>An expression that is true for flexible versions.</summary>
    public static string Flexible(Message message, VersionRange within)
    {
        string condition = Condition(message.Schema.Flexible, within);
        return condition == "" ? "true" : condition;
    }
}
