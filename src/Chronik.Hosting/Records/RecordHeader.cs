using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>A header of a record. A record may have several with the same name.</summary>
/// <param name="Name">The header's name.</param>
/// <param name="Value">The header's bytes; null if it has no value.</param>
public sealed record RecordHeader(string Name, byte[]? Value)
{
    /// <summary>The value, read as UTF-8. Other bytes become U+FDD0 and their hexadecimal digits.</summary>
    public string? Text => RecordText.Of(Value);

    /// <summary>Creates a header with a text.</summary>
    /// <param name="name">The header's name.</param>
    /// <param name="text">The value. It is written as UTF-8.</param>
    public static RecordHeader Of(string name, string text) => new(name, RecordText.BytesOf(text));

    /// <summary>Compares the names and the bytes.</summary>
    public bool Equals(RecordHeader? other) =>
        other is not null && (Name, Value is null) == (other.Name, other.Value is null) && Value.AsSpan().SequenceEqual(other.Value);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Name, Value?.Length);
}
