using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>The primitive types come first. Each name, in lower case, is the word in a schema.</summary>
internal enum AvroKind
{
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Array,
    Map,
    Union,
    Record,
    Enum,
    Fixed,
}

/// <summary>What types and fields may carry besides their structure.</summary>
/// <param name="Aliases">For a type, full names.</param>
/// <param name="Properties">Logical types and unknown properties, in the order of the text.</param>
internal sealed record AvroAttributes(string? Doc, string[] Aliases, KeyValuePair<string, JsonElement>[] Properties)
{
    public static readonly AvroAttributes None = new(null, [], []);
}

/// <param name="Order">Null for ascending.</param>
internal sealed record AvroField(string Name, AvroType Type, JsonElement? Default, string? Order, AvroAttributes Attributes);

/// <summary>A node of a schema. Records may form cycles.</summary>
/// <param name="name">The full name of a named type, else the word for its kind. Unions know their branches by it.</param>
internal class AvroType(AvroKind kind, string name)
{
    public static readonly IReadOnlyDictionary<string, AvroType> Primitives = Enum.GetValues<AvroKind>()
        .Where(each => each <= AvroKind.String)
        .Select(each => new AvroType(each, WordFor(each)))
        .ToDictionary(type => type.Name);

    public AvroKind Kind => kind;

    public string Name => name;

    public string SimpleName { get; } = SimpleNameOf(name);

    public bool IsNamed => kind >= AvroKind.Record;

    public AvroAttributes Attributes { get; init; } = AvroAttributes.None;

    /// <summary>Bytes of a fixed type.</summary>
    public int Size { get; init; }

    public AvroTime? Time { get; init; }

    public AvroDecimal? Decimal { get; init; }

    public bool IsUuid { get; init; }

    /// <summary>What ordinary values look like when decoded. True stands for both booleans.</summary>
    public JsonValueKind JsonKind => kind switch
    {
        _ when Time is not null => JsonValueKind.String,
        _ when Decimal is not null => JsonValueKind.Number,
        AvroKind.Null => JsonValueKind.Null,
        AvroKind.Boolean => JsonValueKind.True,
        AvroKind.Int or AvroKind.Long or AvroKind.Float or AvroKind.Double => JsonValueKind.Number,
        AvroKind.Array => JsonValueKind.Array,
        AvroKind.Map or AvroKind.Record => JsonValueKind.Object,
        _ => JsonValueKind.String,
    };

    public static string WordFor(AvroKind kind) => kind.ToString().ToLowerInvariant();

    public static string SimpleNameOf(string fullName) => fullName[(fullName.LastIndexOf('.') + 1)..];

    public static string NamespaceOf(string fullName) => fullName[..Math.Max(0, fullName.LastIndexOf('.'))];

    public override string ToString() => IsNamed ? $"{WordFor(kind)} {name}" : name;
}

/// <summary>An array or a map.</summary>
internal sealed class AvroCollection(AvroKind kind, AvroType items) : AvroType(kind, WordFor(kind))
{
    public AvroType Items => items;
}

internal sealed class AvroRecord(string name, bool isError) : AvroType(AvroKind.Record, name)
{
    public bool IsError => isError;

    /// <summary>The parser adds the fields afterwards, since they may use their record.</summary>
    public OrderedDictionary<string, AvroField> Fields { get; } = [];
}

internal sealed class AvroEnum(string name, string[] symbols, string? defaultSymbol) : AvroType(AvroKind.Enum, name)
{
    private readonly Dictionary<string, int> _indexes = symbols.Index().ToDictionary(each => each.Item, each => each.Index);

    public string[] Symbols => symbols;

    public string? Default => defaultSymbol;

    public int IndexOf(string symbol) => _indexes.GetValueOrDefault(symbol, -1);
}

internal sealed class AvroUnion(OrderedDictionary<string, AvroType> branches) : AvroType(AvroKind.Union, "union")
{
    public OrderedDictionary<string, AvroType> Branches => branches;

    /// <summary>Made on first use, since only decoding and encoding need it.</summary>
    public ILookup<JsonValueKind, AvroType> ByJsonKind => field ??= branches.Values.ToLookup(branch => branch.JsonKind);

    public override string ToString() => $"union [{AvroText.List(branches.Keys)}]";
}
