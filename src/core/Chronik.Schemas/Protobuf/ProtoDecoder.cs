using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>Writes valid data by proto3's JSON mapping, with the field names of the .proto file, and with default values.</summary>
internal sealed class ProtoDecoder(Utf8JsonWriter json, Lazy<ProtoNames> names)
{
    private readonly long _maxJsonBytes = json.BytesCommitted + json.BytesPending + SchemaLimits.DecodedBytes;
    private int _depth;

    public void DecodeMessage(ProtoMessage type, ProtoData data)
    {
        _depth = ProtoLimits.Deeper(_depth);
        if (ProtoJsonForms.Format(type.JsonForm, data) is { } text) json.WriteStringValue(text);
        else if (type.JsonForm == ProtoJsonForm.Decimal && ProtoJsonForms.FormatDecimal(data) is { } number) number.WriteTo(json);
        else if (type.JsonForm == ProtoJsonForm.Wrapper) Field(type.Fields[0], data);
        else if (type.JsonForm == ProtoJsonForm.Value) Choice(Present(type, data).FirstOrDefault(), data);
        else Object(type, data);
        _depth--;
        CheckSize();
    }

    /// <summary>The fields in the data. Of those in a oneof, the last one counts.</summary>
    private static IEnumerable<ProtoField> Present(ProtoMessage type, ProtoData data) => data.Numbers
        .Select(number => type.ByNumber.GetValueOrDefault(number)).OfType<ProtoField>()
        .OrderByDescending(field => data[field.Number].Position)
        .DistinctBy(field => (ProtoNode?)field.Oneof ?? field);

    private void Choice(ProtoField? field, ProtoData data)
    {
        if (field is null) json.WriteNullValue();
        else Field(field, data);
    }

    private void Object(ProtoMessage type, ProtoData data)
    {
        json.WriteStartObject();
        if (type.JsonForm == ProtoJsonForm.Any) Any(url: data[1].Text, content: data[2]);
        else Properties(type, data);
        json.WriteEndObject();
    }

    private void Properties(ProtoMessage type, ProtoData data)
    {
        foreach (ProtoField field in Present(type, data).Union(type.Implicit).OrderBy(field => field.Number))
        {
            json.WritePropertyName(field.Name);
            Field(field, data);
        }

        if (type.ExtensionRanges.Count > 0) Extensions(type, data);
    }

    private void Extensions(ProtoMessage type, ProtoData data)
    {
        foreach (ProtoField field in data.Numbers.Order().Select(number => names.Value.Extension(type, number)).OfType<ProtoField>())
        {
            // Extensions were not validated, because another file may use the number for another type. One that does not fit is skipped.
            if (data.All(field.Number).Any(item => ProtoValidator.ValidateValue(field, item.Wire, item.Bytes.Span, _depth) is not null))
                continue;
            json.WritePropertyName($"[{field.FullName}]");
            Field(field, data);
        }
    }

    private void Any(string url, ProtoValue content)
    {
        json.WriteString("@type", url);
        ProtoMessage? type = ProtoJsonForms.FindPackedType(url, names.Value);
        if (type is not null && ProtoValidator.Validate(type, content.Bytes.Span) is { } problem) throw new SchemaException(problem);
        if (type?.JsonForm is ProtoJsonForm.Object or ProtoJsonForm.Decimal)
        {
            Properties(type, new ProtoData(content));
            return;
        }

        json.WritePropertyName("value");
        if (type is null) json.WriteBase64StringValue(content.Bytes.Span);
        else DecodeMessage(type, new ProtoData(content));
    }

    private void Field(ProtoField field, ProtoData data)
    {
        if (field.IsMap) Map(key: field.Message!.Fields[0], value: field.Message.Fields[1], data.All(field.Number));
        else if (field.IsRepeated) List(field, data);
        else if (field.Message is not null) DecodeMessage(field.Message, new ProtoData(data.All(field.Number)));
        else Value(field, data[field.Number]);
    }

    private void List(ProtoField field, ProtoData data)
    {
        json.WriteStartArray();
        foreach (ProtoValue item in data.Items(field.Number, field.Wire)) Value(field, item);
        json.WriteEndArray();
    }

    private void Map(ProtoField key, ProtoField value, IEnumerable<ProtoValue> entries)
    {
        OrderedDictionary<string, ProtoValue> latest = [];
        foreach (ProtoValue entry in entries)
        {
            ProtoValue name = new ProtoData(entry)[key.Number];
            latest[key.IsNumeric ? ProtoScalars.Format(key, name.Bits) : name.Text] = entry;
        }

        json.WriteStartObject();
        foreach ((string name, ProtoValue entry) in latest)
        {
            json.WritePropertyName(name);
            Field(value, new ProtoData(entry));
        }

        json.WriteEndObject();
    }

    private void Value(ProtoField field, ProtoValue value)
    {
        if (field.Message is not null) DecodeMessage(field.Message, new ProtoData(value));
        else if (field.Type == ProtoType.String) json.WriteStringValue(value.Bytes.Span);
        else if (field.Type == ProtoType.Bytes) json.WriteBase64StringValue(value.Bytes.Span);
        else if (field.Enum is { IsNullValue: true }) json.WriteNullValue();
        else Scalar(field.Type, ProtoScalars.Format(field, value.Bits));
        CheckSize();
    }

    private void Scalar(ProtoType type, string text)
    {
        // The JSON mapping puts 64-bit integers in quotes, and also words: the names of enum values, NaN and Infinity.
        bool is64Bit = type is ProtoType.Int64 or ProtoType.UInt64 or ProtoType.SInt64 or ProtoType.Fixed64 or ProtoType.SFixed64;
        bool isWord = !char.IsAsciiDigit(text.AsSpan().TrimStart('-')[0]);
        if (type == ProtoType.Bool) json.WriteBooleanValue(text == "true");
        else if (is64Bit || isWord) json.WriteStringValue(text);
        else json.WriteNumberValue(double.Parse(text, System.Globalization.CultureInfo.InvariantCulture));
    }

    private void CheckSize()
    {
        if (json.BytesCommitted + json.BytesPending > _maxJsonBytes)
            throw new SchemaException($"The JSON is larger than the limit of {SchemaLimits.DecodedBytes} bytes.");
    }
}
