using System.Text;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>Turns JSON into data by proto3's JSON mapping. A field may have its name from the .proto file, or its JSON name.</summary>
internal sealed class ProtoEncoder(Lazy<ProtoNames> names)
{
    // The field numbers of google.protobuf.Any.
    private const int AnyTypeUrl = 1;
    private const int AnyValue = 2;

    private readonly Stack<string> _path = [];
    private int _depth;

    public byte[] Encode(ProtoMessage type, JsonElement value)
    {
        try
        {
            return Message(type, value).ToArray();
        }
        catch (Exception problem) when (problem is SchemaException or InvalidOperationException)
        {
            // System.Text.Json notices a lone surrogate only when the string is read.
            string cause = problem is SchemaException ? problem.Message : "A string is not valid Unicode.";
            throw new SchemaException($"{type.Name}{string.Concat(_path.Reverse())}: {cause}");
        }
    }

    private ProtoWriter Message(ProtoMessage type, JsonElement value)
    {
        _depth = ProtoLimits.Deeper(_depth);
        ProtoWriter writer = (type.JsonForm, value.ValueKind) switch
        {
            (ProtoJsonForm.Wrapper, _) => Field(new ProtoWriter(), type.Fields[0], value),
            (ProtoJsonForm.Value, _) => Field(new ProtoWriter(), type.ByNumber[ValueField(value)], value),
            (ProtoJsonForm.Any, JsonValueKind.Object) when value.TryGetProperty("@type", out JsonElement url) =>
                Any(type, Text(url), value),
            (_, JsonValueKind.Object) => Properties(type, value.EnumerateObject()),
            (ProtoJsonForm.Decimal, _) => ProtoJsonForms.ParseDecimal($"{value}") ?? throw Expected("a number such as 19.99", value),
            (_, JsonValueKind.String) when ProtoJsonForms.Parse(type.JsonForm, Text(value)) is { } parsed => parsed,
            (ProtoJsonForm.Timestamp, _) => throw Expected("a time such as \"2026-01-31T12:00:00Z\"", value),
            (ProtoJsonForm.Duration, _) => throw Expected("a duration such as \"1.5s\"", value),
            _ => throw Expected("an object", value),
        };
        _depth--;
        return writer;
    }

    /// <summary>The number of the field in google.protobuf.Value that holds such a value.</summary>
    private static int ValueField(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Number => 2,
        JsonValueKind.String => 3,
        JsonValueKind.True or JsonValueKind.False => 4,
        JsonValueKind.Object => 5,
        JsonValueKind.Array => 6,
        _ => 1,
    };

    private ProtoWriter Any(ProtoMessage any, string url, JsonElement value)
    {
        ProtoMessage? type = ProtoJsonForms.FindPackedType(url, names.Value);
        JsonProperty[] rest = [.. value.EnumerateObject().Where(property => property.Name != "@type")];
        ProtoWriter writer = new ProtoWriter().Text(AnyTypeUrl, url == "" ? null : url);
        if (type?.JsonForm is ProtoJsonForm.Object or ProtoJsonForm.Decimal)
            return writer.Bytes(AnyValue, Properties(type, rest).ToArray());
        if (rest is not [{ Name: "value", Value: JsonElement content }])
            throw new SchemaException("Expected only '@type' and 'value', which is base64 if the schema does not know the type.");
        return type is null ? Field(writer, any.Fields[1], content) : writer.Bytes(AnyValue, Message(type, content).ToArray());
    }

    private ProtoWriter Properties(ProtoMessage type, IEnumerable<JsonProperty> properties)
    {
        ProtoWriter writer = new();
        Dictionary<ProtoNode, string> given = [];
        foreach (JsonProperty property in properties)
        {
            _path.Push($".{ProtoLimits.Excerpt(property.Name)}");
            ProtoField field = type.ByJsonName.GetValueOrDefault(property.Name) ?? Extension(type, property.Name)
                ?? throw new SchemaException($"{type.Name} has no such field.");
            // A JSON null means that the field is absent, unless the field's type can hold null as a value.
            bool hasNullValue = field.Message?.JsonForm == ProtoJsonForm.Value || field.Enum is { IsNullValue: true };
            bool holdsNull = !field.IsRepeated && hasNullValue;
            if (holdsNull || property.Value.ValueKind != JsonValueKind.Null)
            {
                ProtoNode fieldOrOneof = (ProtoNode?)field.Oneof ?? field;
                if (!given.TryAdd(fieldOrOneof, property.Name))
                    throw new SchemaException($"'{fieldOrOneof.Name}' is already set by '{given[fieldOrOneof]}'.");
                Field(writer, field, property.Value);
            }

            _path.Pop();
        }

        if (type.Required.Find(field => !given.ContainsKey(field)) is not { } missing) return writer;
        _path.Push($".{missing.Name}");
        throw new SchemaException("The required field is missing.");
    }

    private ProtoField? Extension(ProtoMessage type, string key)
    {
        if (key is not ['[', .. string name, ']']) return null;
        ProtoField? field = names.Value.Find(name, user: null, isExtension: true) as ProtoField;
        return field?.Extendee == type ? field : null;
    }

    private ProtoWriter Field(ProtoWriter writer, ProtoField field, JsonElement json)
    {
        if (field.IsRepeated) return field.IsMap ? Map(writer, field, json) : List(writer, field, json);
        ProtoValue value = Value(field, json);
        return field.HasPresence || !value.IsDefault ? writer.Field(field, value) : writer;
    }

    private ProtoWriter List(ProtoWriter writer, ProtoField field, JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Array) throw Expected("an array", json);
        ProtoWriter packed = new();
        foreach ((int index, JsonElement item) in json.EnumerateArray().Index())
        {
            _path.Push($"[{index}]");
            if (field.IsPacked) packed.Item(field.Wire, Value(field, item).Bits);
            else writer.Field(field, Value(field, item));
            _path.Pop();
        }

        return writer.Bytes(field.Number, packed.ToArray());
    }

    private ProtoWriter Map(ProtoWriter writer, ProtoField field, JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object) throw Expected("an object", json);
        ProtoField key = field.Message!.Fields[0];
        ProtoField value = field.Message.Fields[1];
        foreach (JsonProperty entry in json.EnumerateObject())
        {
            _path.Push($".{ProtoLimits.Excerpt(entry.Name)}");
            _depth = ProtoLimits.Deeper(_depth);
            ProtoValue name = Scalar(key, entry.Name) ?? throw new SchemaException($"Expected a key of the type {key.TypeName}.");
            writer.Field(field, new ProtoWriter().Field(key, name).Field(value, Value(value, entry.Value)).ToValue());
            _depth--;
            _path.Pop();
        }

        return writer;
    }

    private ProtoValue Value(ProtoField field, JsonElement json)
    {
        if (field.Message is not null) return Message(field.Message, json).ToValue();
        ProtoValue? value = json.ValueKind switch
        {
            JsonValueKind.Null when field.Enum is { IsNullValue: true } => new ProtoValue(0),
            JsonValueKind.True or JsonValueKind.False or JsonValueKind.Number when field.IsNumeric => Scalar(field, json.GetRawText()),
            JsonValueKind.String when field.Type != ProtoType.Bool => Scalar(field, Text(json)),
            _ => null,
        };
        return value ?? throw Expected(field.Type == ProtoType.Bytes ? "base64" : $"a value of the type {field.TypeName}", json);
    }

    private static ProtoValue? Scalar(ProtoField field, string text)
    {
        if (field.IsNumeric) return ProtoScalars.Parse(field, text) is { } bits ? new ProtoValue(bits) : null;
        if (field.Type == ProtoType.String) return new ProtoValue(0, Encoding.UTF8.GetBytes(text));
        // Accepts URL-safe base64 too, and pads the text to a multiple of 4 characters.
        string base64 = text.Replace('-', '+').Replace('_', '/').PadRight((text.Length + 3) / 4 * 4, '=');
        byte[] bytes = new byte[base64.Length];
        return Convert.TryFromBase64String(base64, bytes, out int length) ? new ProtoValue(0, bytes.AsMemory(0, length)) : null;
    }

    private static string Text(JsonElement json) =>
        json.ValueKind == JsonValueKind.String ? json.GetString()! : throw Expected("a string", json);

    private static SchemaException Expected(string what, JsonElement found) =>
        new($"Expected {what}, but found {ProtoLimits.Excerpt(found.GetRawText())}.");
}
