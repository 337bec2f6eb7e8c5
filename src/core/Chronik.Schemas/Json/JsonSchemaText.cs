using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Chronik.Schemas;

/// <summary>Reads JSON within the limits, and prints it without white space and with no more escapes than JSON demands.</summary>
internal static class JsonSchemaText
{
    private const int ExcerptLength = 100;
    private const string LoneSurrogate = "contains half of a Unicode surrogate pair.";
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    public static JsonDocument ReadSchema(string text)
    {
        if (Encoding.UTF8.GetByteCount(text) > SchemaLimits.SchemaBytes)
            throw new SchemaException($"The schema exceeds the limit of {SchemaLimits.SchemaBytes:N0} bytes.");
        try
        {
            return Read(StrictUtf8.GetBytes(text), "The schema", allowsDuplicates: true);
        }
        catch (EncoderFallbackException)
        {
            throw new SchemaException($"The schema {LoneSurrogate}");
        }
    }

    public static JsonDocument ReadData(ReadOnlySpan<byte> data, bool allowsDuplicates)
    {
        CheckDataSize(data.Length);
        if (data.StartsWith(Encoding.UTF8.Preamble)) data = data[Encoding.UTF8.Preamble.Length..]; // Some serializers write a mark.
        return Utf8.IsValid(data) ? Read(data, "The data", allowsDuplicates) : throw new SchemaException("The data is not valid UTF-8.");
    }

    public static void CheckDataSize(long bytes)
    {
        if (bytes > SchemaLimits.DecodedBytes)
            throw new SchemaException($"The JSON exceeds the limit of {SchemaLimits.DecodedBytes:N0} bytes.");
    }

    public static string Print(JsonElement value, bool isSorted) => Append(new(), value, isSorted, isKey: false).ToString();

    /// <summary>A text that is the same for equal values, such as 1 and 1.0.</summary>
    public static string EqualityKey(JsonElement value) => Append(new(), value, isSorted: true, isKey: true).ToString();

    /// <summary>The start of a user's text, for a message.</summary>
    public static string Excerpt(string text)
    {
        if (text.Length <= ExcerptLength) return text;
        return text[..(char.IsLowSurrogate(text[ExcerptLength]) ? ExcerptLength - 1 : ExcerptLength)] + "…";
    }

    private static JsonDocument Read(ReadOnlySpan<byte> bytes, string subject, bool allowsDuplicates)
    {
        CheckSyntax(bytes, subject);
        try
        {
            JsonDocumentOptions options = new() { MaxDepth = SchemaLimits.Depth, AllowDuplicateProperties = allowsDuplicates };
            return JsonDocument.Parse(bytes.ToArray(), options);
        }
        catch (JsonException)
        {
            throw new SchemaException($"{subject} has an object with two properties of the same name.");
        }
    }

    private static void CheckSyntax(ReadOnlySpan<byte> bytes, string subject)
    {
        Utf8JsonReader reader = new(bytes, new JsonReaderOptions { MaxDepth = SchemaLimits.Depth + 1 });
        try
        {
            while (reader.Read())
            {
                if (reader is { TokenType: JsonTokenType.StartArray or JsonTokenType.StartObject, CurrentDepth: SchemaLimits.Depth })
                    throw new SchemaException($"{subject} exceeds the limit of {SchemaLimits.Depth} levels of nesting.");

                // Only unescaping finds a lone surrogate.
                if (reader.ValueIsEscaped) reader.GetString();
            }
        }
        catch (JsonException error)
        {
            throw new SchemaException($"{subject} is not valid JSON at line {error.LineNumber + 1}, byte {error.BytePositionInLine + 1}.");
        }
        catch (InvalidOperationException)
        {
            throw new SchemaException($"{subject} {LoneSurrogate}");
        }
    }

    private static StringBuilder Append(StringBuilder text, JsonElement value, bool isSorted, bool isKey) => value.ValueKind switch
    {
        JsonValueKind.Object => AppendObject(text.Append('{'), value, isSorted, isKey).Append('}'),
        JsonValueKind.Array => AppendArray(text.Append('['), value, isSorted, isKey).Append(']'),
        JsonValueKind.String => AppendString(text, value.GetString()!),
        JsonValueKind.Number when isKey => text.Append(JsonSchemaNumber.Parse(value.GetRawText())),
        _ => text.Append(value.GetRawText()),
    };

    private static StringBuilder AppendObject(StringBuilder text, JsonElement value, bool isSorted, bool isKey)
    {
        // Of two properties with one name the last one counts, as in Confluent's registry.
        OrderedDictionary<string, JsonElement> properties = [];
        foreach (JsonProperty property in value.EnumerateObject()) properties[property.Name] = property.Value;
        IEnumerable<string> names = isSorted ? properties.Keys.Order(StringComparer.Ordinal) : properties.Keys;
        int start = text.Length;
        foreach (string name in names)
        {
            if (text.Length > start) text.Append(',');
            Append(AppendString(text, name).Append(':'), properties[name], isSorted, isKey);
        }

        return text;
    }

    private static StringBuilder AppendArray(StringBuilder text, JsonElement value, bool isSorted, bool isKey)
    {
        int start = text.Length;
        foreach (JsonElement item in value.EnumerateArray())
        {
            if (text.Length > start) text.Append(',');
            Append(text, item, isSorted, isKey);
        }

        return text;
    }

    private static StringBuilder AppendString(StringBuilder text, string value)
    {
        text.Append('"');
        foreach (char character in value)
        {
            int escape = "\"\\\b\f\n\r\t".IndexOf(character);
            if (escape >= 0) text.Append('\\').Append("\"\\bfnrt"[escape]);
            else if (character < ' ') text.Append($"\\u{(int)character:X4}");
            else text.Append(character);
        }

        return text.Append('"');
    }
}
