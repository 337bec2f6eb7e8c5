using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>Checks data and, given a writer, turns it into JSON. Checking valid data allocates nothing.</summary>
internal ref struct AvroDecoder(ReadOnlySpan<byte> data, Utf8JsonWriter? json)
{
    // Nulls and empty records take no bytes, so without a limit a few bytes could stand for billions of them.
    private const int EmptyValuesFree = 1_000;
    private const int EmptyValuesPerByte = 16;
    private const int ValuesPerPausePoint = 4096;

    private readonly long _jsonStart = json is null ? 0 : json.BytesCommitted + json.BytesPending;
    private int _values;
    private AvroReader _reader = new(data);
    private long _emptyValuesLeft = EmptyValuesFree + ((long)EmptyValuesPerByte * data.Length);

    /// <summary>The path to the value that does not fit. After a failure, each level of the recursion prepends its part.</summary>
    private string _path = "";

    /// <summary>Returns where and why the data does not fit; null if it fits.</summary>
    public static string? Read(AvroType root, ReadOnlySpan<byte> data, Utf8JsonWriter? json) => new AvroDecoder(data, json).ReadRoot(root);

    private string? ReadRoot(AvroType root)
    {
        // Confluent's serializers write bytes at the top level without a length.
        if (root.Kind == AvroKind.Bytes) ReadBytes(root, _reader.Remaining);
        else ReadValue(root, depth: 0);
        if (_reader.Remaining > 0) _reader.Fail($"The data goes on after the value; bytes left over: {_reader.Remaining:N0}.");
        FailIfJsonTooLong();
        return _reader.HasFailed ? $"{root.SimpleName}{_path}: {_reader.Problem}" : null;
    }

    private void ReadValue(AvroType type, int depth)
    {
        if (depth > SchemaLimits.Depth) _reader.Fail(AvroText.TooDeep("The data"));
        FailIfJsonTooLong();
        if (_reader.HasFailed) return;
        _values++;
        if (_values % ValuesPerPausePoint == 0) PausePoint.Pass(); // Lets the caller pause or cancel the work.
        int remainingBefore = _reader.Remaining;
        switch (type)
        {
            case AvroRecord record:
                ReadRecord(record, depth);
                break;
            case AvroUnion union:
                ReadUnion(union, depth);
                break;
            case AvroCollection collection:
                ReadCollection(collection, depth);
                break;
            default:
                ReadScalar(type);
                break;
        }

        if (_reader.Remaining != remainingBefore) return;
        _emptyValuesLeft--;
        if (_emptyValuesLeft < 0)
            _reader.Fail($"Values of zero bytes exceed the limit of {EmptyValuesFree:N0}, plus {EmptyValuesPerByte} per byte of data.");
    }

    private void ReadScalar(AvroType type)
    {
        switch (type.Kind)
        {
            case AvroKind.Null:
                json?.WriteNullValue();
                break;
            case AvroKind.Boolean:
                bool flag = _reader.ReadBoolean();
                json?.WriteBooleanValue(flag);
                break;
            case AvroKind.Int or AvroKind.Long:
                long number = _reader.ReadInteger(type.Kind);
                if (json is not null && type.Time?.Format(number) is string time) json.WriteStringValue(time);
                else json?.WriteNumberValue(number);
                break;
            case AvroKind.Float or AvroKind.Double:
                double real = _reader.ReadReal(type.Kind);
                if (!double.IsFinite(real)) json?.WriteStringValue(real.ToString(CultureInfo.InvariantCulture));
                else if (type.Kind == AvroKind.Float) json?.WriteNumberValue((float)real);
                else json?.WriteNumberValue(real);
                break;
            case AvroKind.String:
                ReadOnlySpan<byte> text = _reader.ReadString();
                OutputWithRoomFor(text.Length)?.WriteStringValue(text);
                break;
            case AvroKind.Enum:
                string[] symbols = ((AvroEnum)type).Symbols;
                if (_reader.TryReadIndex(type, symbols.Length, out int index)) json?.WriteStringValue(symbols[index]);
                break;
            default:
                ReadBytes(type, type.Kind == AvroKind.Fixed ? type.Size : _reader.ReadLong());
                break;
        }
    }

    private void ReadBytes(AvroType type, long length)
    {
        ReadOnlySpan<byte> bytes = _reader.Take(length);
        if (type.Decimal is not null && length > AvroDecimal.BytesMax)
            _reader.Fail($"The decimal exceeds the limit of {AvroDecimal.BytesMax} bytes.");
        if (OutputWithRoomFor(bytes.Length) is not Utf8JsonWriter output) return;
        if (type.Decimal is not null) JsonElement.Parse(type.Decimal.Format(bytes)).WriteTo(output);
        else if (type.IsUuid) output.WriteStringValue(new Guid(bytes, bigEndian: true));
        else output.WriteStringValue(Encoding.Latin1.GetString(bytes));
    }

    private void ReadRecord(AvroRecord record, int depth)
    {
        json?.WriteStartObject();
        for (int i = 0; i < record.Fields.Count; i++)
        {
            AvroField field = record.Fields.GetAt(i).Value;
            json?.WritePropertyName(field.Name);
            ReadValue(field.Type, depth + 1);
            if (!_reader.HasFailed) continue;
            _path = $".{field.Name}{_path}";
            return;
        }

        json?.WriteEndObject();
    }

    private void ReadCollection(AvroCollection type, int depth)
    {
        bool isMap = type.Kind == AvroKind.Map;
        if (isMap) json?.WriteStartObject();
        else json?.WriteStartArray();
        long index = 0;
        while (_reader.ReadBlock(out long? size) is > 0 and long count)
        {
            int remainingBefore = _reader.Remaining;
            for (; count > 0; count--, index++)
            {
                ReadOnlySpan<byte> key = isMap ? _reader.ReadString() : default;
                if (isMap) OutputWithRoomFor(key.Length)?.WritePropertyName(key);
                ReadValue(type.Items, depth + 1);
                if (!_reader.HasFailed) continue;
                _path = key.IsEmpty ? $"[{index}]{_path}" : $".{AvroText.Excerpt(Encoding.UTF8.GetString(key))}{_path}";
                return;
            }

            int read = remainingBefore - _reader.Remaining;
            if (size is not null && size != read) _reader.Fail($"A block states a size of {size:N0} bytes, but has {read:N0}.");
        }

        if (isMap) json?.WriteEndObject();
        else json?.WriteEndArray();
    }

    private void ReadUnion(AvroUnion union, int depth)
    {
        if (!_reader.TryReadIndex(union, union.Branches.Count, out int index)) return;
        AvroType branch = union.Branches.GetAt(index).Value;
        Utf8JsonWriter? wrapper = json is not null && IsAmbiguous(union, branch, _reader) ? json : null;
        wrapper?.WriteStartObject();
        wrapper?.WritePropertyName(branch.Name);
        ReadValue(branch, depth);
        if (!_reader.HasFailed) wrapper?.WriteEndObject();
    }

    /// <summary>
    /// True if a union's value needs a wrapper that names its branch, as in <c>{"int":1}</c>. Without it, the encoder could choose another
    /// branch, or mistake an object with one property for a wrapper.
    /// </summary>
    /// <param name="ahead">A copy of the reader, so reading from it consumes nothing.</param>
    private static bool IsAmbiguous(AvroUnion union, AvroType branch, AvroReader ahead)
    {
        if (union.ByJsonKind[branch.JsonKind].Count() > 1) return true;
        if (branch is AvroRecord record) return record.Fields.Count == 1 && union.Branches.ContainsKey(record.Fields.GetAt(0).Key);
        if (branch.Kind == AvroKind.Map)
            return ahead.ReadBlock(out _) == 1 && union.Branches.ContainsKey(Encoding.UTF8.GetString(ahead.ReadString()));
        // Two values change their kind of JSON: a time out of range is written as a number, and NaN or infinity as a string.
        if (branch.Time is not null)
            return union.ByJsonKind.Contains(JsonValueKind.Number) && branch.Time.Format(ahead.ReadInteger(branch.Kind)) is null;
        if (branch.Kind is not (AvroKind.Float or AvroKind.Double)) return false;
        return union.ByJsonKind.Contains(JsonValueKind.String) && !double.IsFinite(ahead.ReadReal(branch.Kind));
    }

    private void FailIfJsonTooLong() => OutputWithRoomFor(bytes: 0);

    /// <summary>
    /// Fails the reader if so many more bytes make the JSON too long. Returns the writer, if any; null after any failure.
    /// </summary>
    private Utf8JsonWriter? OutputWithRoomFor(int bytes)
    {
        if (json is null) return null;
        if (json.BytesCommitted + json.BytesPending - _jsonStart + bytes > SchemaLimits.DecodedBytes)
            _reader.Fail($"As JSON, the data exceeds the limit of {SchemaLimits.DecodedBytes:N0} bytes.");
        return _reader.HasFailed ? null : json;
    }
}
