namespace Chronik.Protocol.Generator;

/// <summary>An inclusive range of message versions.</summary>
internal readonly struct VersionRange
{
    public VersionRange(int low, int high)
    {
        Low = low;
        High = high;
    }

    public static VersionRange None => new(1, 0);

    public int Low { get; }

    public int High { get; }

    public bool IsEmpty => Low > High;

    public bool Contains(int version) => version >= Low && version <= High;

    public bool Covers(VersionRange other) => other.IsEmpty || (Low <= other.Low && High >= other.High);

    public VersionRange Intersect(VersionRange other) => new(Math.Max(Low, other.Low), Math.Min(High, other.High));

    public override string ToString() => Low == High ? $"{Low}" : $"{Low} to {High}";
}

internal enum WireKind
{
    Bool, Int8, Int16, UInt16, Int32, Int64, Float64, Uuid, String, Bytes, Records, Struct,
}

/// <summary>One line of a schema: a field. Has the struct's fields if its type is a struct that is defined in place.</summary>
internal sealed class Field
{
    public Field(string name, int line)
    {
        Name = name;
        Line = line;
    }

    public string Name { get; }

    public int Line { get; }

    public WireKind Kind { get; set; }

    public string? StructName { get; set; }

    public bool IsArray { get; set; }

    /// <summary>The versions with this field. Never more than those of its parent.</summary>
    public VersionRange Versions { get; set; }

    /// <summary>The versions in which the field may be null.</summary>
    public VersionRange Nullable { get; set; } = VersionRange.None;

    public int? Tag { get; set; }

    public string? Default { get; set; }

    /// <summary>True when flexible versions also use the old encoding.</summary>
    public bool IsNeverCompact { get; set; }

    public List<Field> Fields { get; } = new();

    public bool IsNullable => !Nullable.IsEmpty || (Kind == WireKind.Records && !IsArray);

    /// <summary>True if a value, or each element of an array, has a fixed size. These kinds come first in the enum.</summary>
    public bool HasFixedSize => Kind < WireKind.String;

    public bool DefaultsToNull => Default == "null";
}

/// <summary>A struct of a message. Becomes a nested class.</summary>
internal sealed class StructType
{
    public StructType(string name, VersionRange versions, List<Field> fields)
    {
        Name = name;
        Versions = versions;
        Fields = fields;
    }

    public string Name { get; }

    public VersionRange Versions { get; }

    public List<Field> Fields { get; }

    /// <summary>True when a tagged field needs to know whether the struct has only defaults.</summary>
    public bool NeedsDefaultCheck { get; set; }

    /// <summary>The fewest bytes of an instance in any version.</summary>
    public int SmallestSize { get; set; }
}

internal enum MessageKind
{
    Request, Response, Header, Data, RecordKey, RecordValue,
}

/// <summary>A top-level class of the generated code.</summary>
internal sealed class Message
{
    public Message(string name, MessageKind kind, Schema schema)
    {
        Name = name;
        Kind = kind;
        Schema = schema;
    }

    public string Name { get; }

    public MessageKind Kind { get; }

    public Schema Schema { get; }

    public List<Field> Fields { get; } = new();

    public List<StructType> Structs { get; } = new();
}

internal sealed class Schema
{
    public string Name { get; set; } = "";

    /// <summary>The API key, or the type of a coordinator's record.</summary>
    public int Key { get; set; }

    public bool IsApi { get; set; }

    public VersionRange Versions { get; set; }

    /// <summary>The lowest version that Kafka still serves.</summary>
    public int MinServedVersion { get; set; }

    /// <summary>The versions with compact encodings and tagged fields.</summary>
    public VersionRange Flexible { get; set; } = VersionRange.None;

    public List<Message> Messages { get; } = new();
}
