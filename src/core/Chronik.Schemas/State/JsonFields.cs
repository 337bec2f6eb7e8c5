using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>Reads the fields of requests and records. Null counts as absent; a wrong type is a <see cref="RegistryException"/>.</summary>
internal static class JsonFields
{
    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Parses an object. All its strings and names can be read afterwards.</summary>
    public static JsonElement ParseObject(ReadOnlySpan<byte> bytes)
    {
        if (!System.Text.Unicode.Utf8.IsValid(bytes)) throw Wrong("The text", "UTF-8");
        try
        {
            if (bytes.IndexOf("\\u"u8) >= 0) ThrowOnLoneSurrogate(bytes);
            JsonElement json = JsonElement.Parse(bytes);
            return json.ValueKind == JsonValueKind.Object ? json : throw Wrong("The text", "a JSON object");
        }
        catch (JsonException error)
        {
            throw Wrong("The text", $"JSON of at most 64 levels: see line {error.LineNumber + 1}, byte {error.BytePositionInLine + 1}");
        }
        catch (InvalidOperationException)
        {
            throw Wrong("Each escaped surrogate", "one of a pair");
        }
    }

    public static JsonElement? Field(this JsonElement json, string name)
    {
        if (json.ValueKind != JsonValueKind.Object) throw Wrong($"The value that holds '{name}'", "an object");
        return json.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;
    }

    public static string? TextField(this JsonElement json, string name) => json.Field(name)?.AsText(name);

    public static string AsText(this JsonElement value, string name) => value.ValueKind switch
    {
        JsonValueKind.Object or JsonValueKind.Array or JsonValueKind.Null => throw Wrong($"'{name}'", "a string"),
        JsonValueKind.String => value.GetString()!,
        _ => value.GetRawText(),
    };

    public static int? NumberField(this JsonElement json, string name)
    {
        if (json.Field(name) is not { } value) return null;
        return int.TryParse(value.ToString(), out int number) ? number : throw Wrong($"'{name}'", "a whole number of 32 bits");
    }

    public static bool? FlagField(this JsonElement json, string name)
    {
        if (json.Field(name) is not { } value) return null;
        return bool.TryParse(value.ToString(), out bool flag) ? flag : throw Wrong($"'{name}'", "true or false");
    }

    public static IEnumerable<JsonElement> ArrayField(this JsonElement json, string name) => json.Field(name)?.AsArray(name) ?? [];

    public static IEnumerable<JsonElement> AsArray(this JsonElement value, string name) =>
        value.ValueKind == JsonValueKind.Array ? value.EnumerateArray() : throw Wrong($"'{name}'", "an array");

    public static IEnumerable<JsonProperty> ObjectField(this JsonElement json, string name)
    {
        if (json.Field(name) is not { } value) return [];
        return value.ValueKind == JsonValueKind.Object ? value.EnumerateObject() : throw Wrong($"'{name}'", "an object");
    }

    /// <summary>Adds a field, unless its value is null or an empty array or object.</summary>
    public static JsonObject Put(this JsonObject json, string name, JsonNode? value)
    {
        if (value is not (null or JsonArray { Count: 0 } or JsonObject { Count: 0 })) json[name] = value;
        return json;
    }

    public static JsonNode? NodeOf(string? json) => json is null ? null : JsonNode.Parse(json);

    public static string Print(JsonNode json) => json.ToJsonString(Readable);

    private static void ThrowOnLoneSurrogate(ReadOnlySpan<byte> bytes)
    {
        Utf8JsonReader reader = new(bytes);
        while (reader.Read())
        {
            if (reader.ValueIsEscaped) _ = reader.GetString();
        }
    }

    private static RegistryException Wrong(string what, string expected) => new(RegistryErrors.BadRequest, $"{what} must be {expected}.");
}
