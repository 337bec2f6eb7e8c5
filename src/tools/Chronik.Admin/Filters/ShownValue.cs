using System.Text.Json.Serialization;

namespace Chronik.Admin;

/// <summary>A key or a value as text that is ready to show. Browsers never parse it, so large numbers stay exact.</summary>
/// <param name="Format">One of <see cref="ValueFormats.All"/>.</param>
/// <param name="Bytes">The size of the whole key or value.</param>
/// <param name="IsCut">True if the text is only the beginning.</param>
internal sealed record ShownValue(string Format, string Text, int Bytes, bool IsCut)
{
    /// <summary>The parts of the text that a filter has found, in their order; null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<Hit>? Hits { get; init; }

    /// <summary>Null unless the bytes name a known schema.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ShownSchema? Schema { get; init; }
}

/// <summary>A part of a text, counted in units of UTF-16.</summary>
internal sealed record Hit(int Start, int End);
