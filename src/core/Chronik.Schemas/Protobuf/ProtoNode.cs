namespace Chronik.Schemas;

/// <summary>A declaration in a .proto file. Nothing changes it once <see cref="ProtobufSchema.Parse"/> has returned.</summary>
internal abstract class ProtoNode
{
    /// <summary>For a file, its package.</summary>
    public string Name { get; set; } = "";

    public ProtoNode? Parent { get; set; }

    public List<ProtoOption> Options { get; set; } = [];

    /// <summary>The options as a descriptor holds them.</summary>
    public ReadOnlyMemory<byte> EncodedOptions { get; set; }

    public ProtoFile Root => Parent?.Root ?? (ProtoFile)this;

    /// <summary>The full name without the package.</summary>
    public string LocalName => Parent is null or ProtoFile ? Name : $"{Parent.LocalName}.{Name}";

    public string FullName => Parent is null || Root.Name == "" ? LocalName : $"{Root.Name}.{LocalName}";

    public virtual IEnumerable<ProtoNode> Children => [];

    public string? Option(string name) => Options.Find(option => option.Name == name)?.Word;

    public SchemaException Invalid(string problem) => new(Parent is null ? problem : $"{FullName}: {problem}");
}

/// <summary>An option, or a field in an option's value. Its value is a word (a name or a number), a string, or fields.</summary>
internal sealed record ProtoOption(string Name, string? Word = null, byte[]? Bytes = null, List<ProtoOption>? Fields = null)
{
    /// <summary>The name of a custom option without its parentheses; null for other options.</summary>
    public string? Extension => Name.StartsWith('(') ? Name[1..^1] : null;
}

/// <param name="Modifier">Either public, weak, or null.</param>
internal sealed record ProtoImport(string Path, string? Modifier);

/// <summary>A declaration in which names are looked up.</summary>
internal abstract class ProtoScope : ProtoNode
{
    /// <summary>Includes map entries and groups. The order matters, because a record names its message by index.</summary>
    public List<ProtoMessage> Messages { get; } = [];

    public List<ProtoEnum> Enums { get; } = [];

    public List<ProtoField> Extensions { get; } = [];

    public Dictionary<string, ProtoNode> Members { get; } = [];
}

internal sealed class ProtoFile : ProtoScope
{
    public bool IsProto3 { get; set; }

    public List<ProtoImport> Imports { get; } = [];

    public Dictionary<string, ProtoFile> Imported { get; } = [];

    public List<ProtoService> Services { get; } = [];

    /// <summary>All declarations, at any depth.</summary>
    public List<ProtoNode> Nodes { get; } = [];

    public IEnumerable<ProtoFile> PublicImports => Imports.Where(each => each.Modifier == "public").Select(each => Imported[each.Path]);

    public override IEnumerable<ProtoNode> Children => [.. Messages, .. Enums, .. Extensions, .. Services];
}

internal sealed class ProtoMessage : ProtoScope
{
    public List<ProtoField> Fields { get; } = [];

    public List<ProtoOneof> Oneofs { get; } = [];

    public List<ProtoRange> ExtensionRanges { get; } = [];

    public ProtoReserved Reserved { get; } = new([], []);

    public Dictionary<int, ProtoField> ByNumber { get; } = [];

    public Dictionary<string, ProtoField> ByJsonName { get; } = [];

    public List<ProtoField> Required { get; } = [];

    /// <summary>The fields that have a value even if the data omits them.</summary>
    public List<ProtoField> Implicit { get; } = [];

    public bool IsMapEntry { get; set; }

    /// <summary>True if the text declares this message with the keyword message. Java clients do so even for map entries.</summary>
    public bool IsSpelledOut { get; set; }

    /// <summary>The map or group field that can declare this message.</summary>
    public ProtoField? Owner { get; set; }

    public ProtoJsonForm JsonForm { get; set; }

    public override IEnumerable<ProtoNode> Children => [.. Fields, .. Oneofs, .. Messages, .. Enums, .. Extensions, .. ExtensionRanges];
}

internal sealed class ProtoOneof : ProtoNode
{
    public List<ProtoField> Fields { get; } = [];
}

/// <summary>Numbers that are reserved, or open to extensions.</summary>
internal sealed class ProtoRange(int first, int last) : ProtoNode
{
    public int First => first;

    public int Last => last;
}

internal sealed record ProtoReserved(List<ProtoRange> Ranges, List<string> Names);

internal abstract class ProtoNumbered : ProtoNode
{
    public int Number { get; set; }
}

internal sealed class ProtoEnumValue : ProtoNumbered;

internal sealed class ProtoEnum : ProtoNode
{
    public List<ProtoEnumValue> Values { get; } = [];

    public ProtoReserved Reserved { get; } = new([], []);

    public Dictionary<int, string> Names { get; } = [];

    public Dictionary<string, int> Numbers { get; } = [];

    public bool IsNullValue => Name == "NullValue" && Parent is ProtoFile { Name: "google.protobuf" };

    public override IEnumerable<ProtoNode> Children => Values;
}

internal sealed class ProtoService : ProtoScope
{
    public List<ProtoMethod> Methods { get; } = [];

    public override IEnumerable<ProtoNode> Children => Methods;
}

internal sealed record ProtoArgument(string TypeName, bool IsStream);

internal sealed class ProtoMethod : ProtoNode
{
    public required ProtoArgument Input { get; init; }

    public required ProtoArgument Output { get; init; }
}
