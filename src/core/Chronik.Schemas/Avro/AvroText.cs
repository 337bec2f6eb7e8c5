using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Chronik.Schemas;

/// <summary>Reads JSON text strictly, and shortens users' text for messages.</summary>
internal static class AvroText
{
    /// <summary>One level of types takes up to four levels of JSON: record, fields, field and union. The 2 is a margin.</summary>
    private const int JsonDepth = 4 * (SchemaLimits.Depth + 2);
    private const int ShownCharacters = 60;
    private const int ShownNames = 8;

    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static JsonDocument ParseSchema(string text)
    {
        try
        {
            if (Strict.GetByteCount(text) > SchemaLimits.SchemaBytes)
                throw new SchemaException($"The schema exceeds the limit of {SchemaLimits.SchemaBytes:N0} bytes.");
            byte[] bytes = Strict.GetBytes(text);
            Check(bytes);
            return JsonDocument.Parse(bytes, new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip, MaxDepth = JsonDepth });
        }
        catch (EncoderFallbackException)
        {
            throw NotUnicode();
        }
        catch (JsonException error)
        {
            throw new SchemaException($"The schema is not valid JSON at line {error.LineNumber + 1}, byte {error.BytePositionInLine + 1}.");
        }
    }

    /// <summary>After this check, reading a string or a property's name cannot fail.</summary>
    public static void Check(ReadOnlySpan<byte> json)
    {
        if (!Utf8.IsValid(json)) throw NotUnicode();
        JsonReaderOptions loose = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = int.MaxValue };
        Utf8JsonReader reader = new(json, loose);
        try
        {
            while (reader.Read())
            {
                if (reader.CurrentDepth >= JsonDepth) throw new SchemaException(TooDeep("The JSON"));
                if (reader.ValueIsEscaped) reader.GetString(); // Throws if an escape is half of a surrogate pair.
            }
        }
        catch (InvalidOperationException)
        {
            throw NotUnicode();
        }
    }

    /// <summary>The properties of an object. Of two with one name the last counts, as in Java's parser.</summary>
    public static OrderedDictionary<string, JsonElement> Properties(JsonElement json)
    {
        OrderedDictionary<string, JsonElement> properties = [];
        foreach (JsonProperty property in json.EnumerateObject()) properties[property.Name] = property.Value;
        return properties;
    }

    public static string TooDeep(string subject) => $"{subject} is nested deeper than the limit of {SchemaLimits.Depth} levels.";

    public static string Excerpt(string text)
    {
        if (text.Length <= ShownCharacters) return text;
        return text[..(char.IsLowSurrogate(text[ShownCharacters]) ? ShownCharacters - 1 : ShownCharacters)] + "…";
    }

    public static string Excerpt(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => "an object",
        JsonValueKind.Array => "an array",
        _ => Excerpt(value.GetRawText()),
    };

    public static string List(IReadOnlyCollection<string> names) =>
        string.Join(", ", names.Take(ShownNames).Select(Excerpt)) + (names.Count > ShownNames ? ", …" : "");

    public static int Length(JsonElement value) => JsonMarshal.GetRawUtf8Value(value).Length;

    private static SchemaException NotUnicode() => new("The JSON holds invalid Unicode, such as half of a surrogate pair.");
}
