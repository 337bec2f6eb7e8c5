namespace Chronik.Schemas;

/// <summary>The types of fields, numbered as in descriptors.</summary>
internal enum ProtoType
{
    Unresolved, Double, Float, Int64, UInt64, Int32, Fixed64, Fixed32, Bool, String,
    Group, Message, Bytes, UInt32, Enum, SFixed32, SFixed64, SInt32, SInt64,
}

/// <summary>The labels of fields, numbered as in descriptors.</summary>
internal enum ProtoLabel { None, Optional, Required, Repeated }

/// <summary>A field of a message, or an extension.</summary>
internal sealed class ProtoField : ProtoNumbered
{
    public const int MaxNumber = (1 << 29) - 1;

    public ProtoLabel Label { get; set; }

    public ProtoType Type { get; set; }

    /// <summary>The type as it was written.</summary>
    public string TypeName { get; set; } = "";

    public ProtoMessage? Message { get; set; }

    public ProtoEnum? Enum { get; set; }

    public ProtoOneof? Oneof { get; set; }

    public string? ExtendeeName { get; set; }

    public ProtoMessage? Extendee { get; set; }

    public string? JsonName { get; set; }

    public ProtoOption? Default { get; set; }

    public bool IsPacked { get; set; }

    /// <summary>The position in <see cref="ProtoMessage.Required"/>.</summary>
    public int RequiredIndex { get; set; }

    public ProtoNode? NamedType => (ProtoNode?)Message ?? Enum;

    public bool IsRepeated => Label == ProtoLabel.Repeated;

    public bool IsMap => IsRepeated && Message is { IsMapEntry: true };

    public bool IsNumeric => Wire is not (ProtoWire.Bytes or ProtoWire.Group);

    /// <summary>Whether a missing value differs from the default value.</summary>
    public bool HasPresence =>
        !IsRepeated && (Label != ProtoLabel.None || Message is not null || Extendee is not null || Oneof is not null);

    /// <summary>The name of the message that a map field declares: MyMapEntry for my_map.</summary>
    public string MapEntryName => CamelCase($"_{Name}_entry");

    public ProtoWire Wire => Type switch
    {
        ProtoType.Double or ProtoType.Fixed64 or ProtoType.SFixed64 => ProtoWire.Fixed64,
        ProtoType.Float or ProtoType.Fixed32 or ProtoType.SFixed32 => ProtoWire.Fixed32,
        ProtoType.String or ProtoType.Bytes or ProtoType.Message => ProtoWire.Bytes,
        ProtoType.Group => ProtoWire.Group,
        _ => ProtoWire.Varint,
    };

    /// <summary>Numbers in a repeated field may be packed or not, whatever the schema says.</summary>
    public bool Accepts(ProtoWire wire) => wire == Wire || (wire == ProtoWire.Bytes && IsRepeated && IsNumeric);

    public static string CamelCase(string name) =>
        string.Concat(name.Split('_').Select((part, i) => i == 0 || part == "" ? part : char.ToUpperInvariant(part[0]) + part[1..]));
}
