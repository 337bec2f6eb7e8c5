using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>Compares the names in a JSON object with the members of one type. Thread-safe.</summary>
internal sealed class JsonShape
{
    private readonly HashSet<string> _names;
    private readonly string[] _expected;
    private readonly byte[] _usualStart;
    private readonly JsonReaderOptions _syntax;
    private readonly bool _takesAnyName;
    private readonly bool _skipsTag;

    /// <param name="info">The type's exact contract.</param>
    public JsonShape(JsonTypeInfo info)
    {
        Info = info;
        JsonSerializerOptions json = info.Options;
        _syntax = new()
        {
            AllowTrailingCommas = json.AllowTrailingCommas,
            CommentHandling = json.ReadCommentHandling,
            MaxDepth = json.MaxDepth,
        };
        _names = new(info.Properties.Select(one => one.Name), json.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : null);
        _usualStart = [.. "{\""u8, .. JsonEncodedText.Encode(_names.FirstOrDefault("")).EncodedUtf8Bytes, .. "\":"u8];

        // Records of version 0.6 have no fields.
        _expected = [.. info.Properties.Where(one => one is { Get: not null, AttributeProvider: not FieldInfo }).Select(one => one.Name)];
        bool keepsUnknown = info.Properties.Any(one => one.IsExtensionData);
        _takesAnyName = keepsUnknown || !info.Properties.Any(StoredMember.IsSet);
        _skipsTag = !keepsUnknown && json.ReferenceHandler is null
            && (info.UnmappedMemberHandling ?? json.UnmappedMemberHandling) == JsonUnmappedMemberHandling.Skip;
    }

    public JsonTypeInfo Info { get; }

    /// <summary>How our own writer begins a value with this tag; null if such a value needs more care than the contract takes.</summary>
    public byte[]? StartWith(byte[] opening) => _skipsTag ? [.. opening, (byte)',', .. _usualStart.AsSpan(1)] : null;

    /// <summary>The discriminator of a value, as a string or an int; null if it has none.</summary>
    /// <param name="place">Its bytes, with one of the commas around them.</param>
    public object? FindTag(ReadOnlySpan<byte> bytes, string discriminator, out Range place)
    {
        place = default;
        Utf8JsonReader reader = new(bytes, _syntax);
        for (bool isFirst = true; NextName(ref reader, out int previousEnd); isFirst = false)
        {
            if (!reader.ValueTextEquals(discriminator)) continue;
            reader.Read();
            object? tag = reader.TokenType == JsonTokenType.Number ? reader.GetInt32() : reader.GetString();
            int end = (int)reader.BytesConsumed;
            place = previousEnd..(isFirst && reader.Read() ? (int)reader.TokenStartIndex : end);
            return tag;
        }

        return null;
    }

    /// <summary>Returns the contract for these bytes, and removes their tag if the contract would not skip it.</summary>
    /// <exception cref="JsonException">The object has members, and the type has none of them.</exception>
    public JsonTypeInfo Accept(ref ReadOnlySpan<byte> bytes, Range? tag)
    {
        if (tag is { } place && !_skipsTag) bytes = (byte[])[.. bytes[..place.Start], .. bytes[place.End..]];
        if (_takesAnyName || bytes.StartsWith(_usualStart)) return Info;
        Utf8JsonReader reader = new(bytes, _syntax);
        Span<char> buffer = stackalloc char[128];
        string? other = null;
        while (NextName(ref reader, out int previousEnd))
        {
            ReadOnlySpan<char> name = reader.ValueSpan.Length <= buffer.Length ? buffer[..reader.CopyString(buffer)] : reader.GetString();
            if (_names.GetAlternateLookup<ReadOnlySpan<char>>().Contains(name)) return Info;
            bool isTag = _skipsTag && tag?.Start.Value == previousEnd;
            if (!isTag && name is not ['$', ..]) other ??= name[..Math.Min(name.Length, buffer.Length)].ToString();
        }

        if (other is null) return Info;
        throw new JsonException($"The JSON has members such as \"{other}\", but none of {Info.Type}: {string.Join(", ", _names)}.");
    }

    /// <summary>For an object without a tag. It is skipped only if it has just the members of a sibling, not all ours.</summary>
    /// <param name="areDeclared">False if the siblings only share a base. They may then never be sent to this topic.</param>
    public void ThrowIfAnotherFitsBetter(ReadOnlySpan<byte> bytes, JsonShape[] siblings, bool areDeclared)
    {
        HashSet<string> names = new(_names.Comparer);
        Utf8JsonReader reader = new(bytes, _syntax);
        while (NextName(ref reader, out _)) names.Add(reader.GetString()!);
        if (!names.Overlaps(_names) && !siblings.Any(one => names.Overlaps(one._names))) return;
        string[] own = [.. names.Where(_names.Contains)];
        bool isComplete = names.IsSupersetOf(_expected);
        JsonShape best = siblings.Where(one => !isComplete || one._names.IsSupersetOf(own)).Prepend(this).MinBy(MisfitOf)!;
        if (best == this) return;
        if (areDeclared && MisfitOf(best) is (0, 0) && own.Length < names.Count) throw new SiblingException(best.Info.Type, Info.Type);
        throw new JsonException($"The value has no discriminator, and its members fit {best.Info.Type} better than {Info.Type}.");

        (int Unknown, int Absent) MisfitOf(JsonShape shape) =>
            (names.Count(name => !shape._names.Contains(name)), shape._expected.Count(name => !names.Contains(name)));
    }

    /// <summary>Moves to the next name of the outermost object.</summary>
    private static bool NextName(ref Utf8JsonReader reader, out int previousEnd)
    {
        bool isInObject = reader.TokenType != JsonTokenType.None || (reader.Read() && reader.TokenType == JsonTokenType.StartObject);
        if (reader.TokenType == JsonTokenType.PropertyName) reader.Skip();
        previousEnd = (int)reader.BytesConsumed;
        return isInObject && reader.Read() && reader.TokenType == JsonTokenType.PropertyName;
    }
}
