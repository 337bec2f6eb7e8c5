namespace Chronik.Server.Configuration.Hocon;

/// <summary>The value of a key: one or more pieces that together make a text, a list or an object.</summary>
/// <param name="place">The value's position as FILE:LINE; null for a value of the command line.</param>
internal sealed class HoconValue(List<HoconPiece> pieces, string? place = null)
{
    public List<HoconPiece> Pieces { get; } = pieces;

    public string? Place { get; } = place;

    /// <summary>The value as an object; null if it is something else.</summary>
    public HoconObject? Object => Pieces is [HoconObject only] ? only : null;

    /// <summary>The value as a list; null if it is something else.</summary>
    public List<HoconValue>? List => Pieces is [HoconList only] ? only.Items : null;

    /// <summary>The value as a text; null if it is something else, or the literal null.</summary>
    public string? Text => Pieces is [HoconText { IsNull: true }] || !Pieces.TrueForAll(piece => piece is HoconText)
        ? null
        : string.Concat(Pieces.Select(piece => ((HoconText)piece).Value));

    /// <summary>The value that the key had before this assignment. Kept until all substitutions are resolved.</summary>
    public HoconValue? Previous { get; set; }

    /// <summary>
    /// The object that this text or list has replaced, or the other way round. HOCON discards it, but Kafka has pairs of keys such as a.b
    /// and a.b.c, and needs both values.
    /// </summary>
    public HoconValue? ReplacedValue { get; set; }

    public HoconState State { get; set; }

    /// <summary>A value that consists of a literal text.</summary>
    public static HoconValue Of(string text) => new([new HoconText(text, isQuoted: true)]);

    public void Become(HoconPiece piece)
    {
        Pieces.Clear();
        Pieces.Add(piece);
    }
}

internal enum HoconState : byte
{
    /// <summary>Resolved, or without substitutions.</summary>
    Plain,

    /// <summary>Has a substitution, or has a previous value with one.</summary>
    Deferred,

    /// <summary>Being resolved. Finding this state again means that the value refers to itself.</summary>
    Resolving,

    /// <summary>An optional substitution without a value: the key does not exist.</summary>
    Undefined,
}

internal abstract class HoconPiece;

/// <summary>Quoted text stays unchanged. Unquoted text can be the literal null, and loses the spaces around it.</summary>
internal sealed class HoconText(string value, bool isQuoted) : HoconPiece
{
    public string Value => value;

    public bool IsBlank => !isQuoted && string.IsNullOrWhiteSpace(value);

    public bool IsNull => !isQuoted && value == "null";
}

internal sealed class HoconList : HoconPiece
{
    public List<HoconValue> Items { get; } = [];
}

/// <summary>Keeps its members in the order of their first appearance.</summary>
internal sealed class HoconObject : HoconPiece
{
    public Dictionary<string, HoconValue> Members { get; } = new(StringComparer.Ordinal);
}

/// <summary><c>${path}</c> or <c>${?path}</c>, until it is resolved.</summary>
/// <param name="isOptional">True if the path need not exist.</param>
/// <param name="position">The position in the text.</param>
internal sealed class HoconSubstitution(List<string> path, bool isOptional, int position) : HoconPiece
{
    public List<string> Path => path;

    /// <summary>The whole path, which is also the name of the environment variable.</summary>
    public string Name => string.Join('.', path);

    public bool IsOptional => isOptional;

    public int Position => position;

    /// <summary>True if += created this substitution. Its value must then be a list.</summary>
    public bool Appends { get; init; }
}
