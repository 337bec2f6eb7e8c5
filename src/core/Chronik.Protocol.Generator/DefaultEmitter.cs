namespace Chronik.Protocol.Generator;

/// <summary>Generates default values, and the checks for them that tagged fields need.</summary>
internal static class DefaultEmitter
{
    /// <summary>The initializer of an auto-property; empty when the value is C#'s own default.</summary>
    public static string InitializerOf(Field field)
    {
        if (field.DefaultsToNull) return "";
        if (field.IsArray) return "new()";
        return field.Kind switch
        {
            WireKind.String => "\"\"",
            WireKind.Bytes => field.IsNullable ? "ReadOnlyMemory<byte>.Empty" : "",
            WireKind.Struct => "new()",
            WireKind.Records => "",
            _ => field.Default ?? "",
        };
    }

    /// <summary>A condition that is true when the field differs from its default.</summary>
    public static string NonDefaultCondition(Field field)
    {
        string value = Names.StorageMemberOf(field);
        if (field.DefaultsToNull) return $"{value} is not null";
        if (field.IsArray) return field.IsNullable ? $"{value} is not {{ Count: 0 }}" : $"{value} is {{ Count: > 0 }}";
        return field.Kind switch
        {
            WireKind.String => $"{value} is not \"\"",
            WireKind.Bytes => field.IsNullable ? $"{value} is not {{ Length: 0 }}" : $"!{value}.IsEmpty",
            WireKind.Records => $"{value} is not null",
            WireKind.Struct => $"{value} is not null && !{value}.IsDefault",
            WireKind.Bool => field.Default == "true" ? $"!{value}" : value,
            WireKind.Uuid => $"{value} != Guid.Empty",
            _ => $"{value} != {field.Default ?? "0"}",
        };
    }

    /// <summary>Generates the property that is true when all fields of a struct have their defaults.</summary>
    public static void EmitDefaultCheck(CodeText code, Message message, StructType type)
    {
        string any = string.Join(" || ", type.Fields.Select(NonDefaultCondition).Select(text => text.Contains("&&") ? $"({text})" : text));
        code.Line($"internal bool IsDefault => !({(any.Length == 0 ? "false" : any)});");
    }
}
