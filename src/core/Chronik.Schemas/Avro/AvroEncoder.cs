using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>Turns JSON into Avro. A mismatch is returned, not thrown, since a union then tries its next branch.</summary>
/// <remarks>
/// A wrapper is an object that names a union's branch, as in <c>{"int":1}</c>. If no branch fits, the union reports the mismatch with the
/// highest progress. Progress is a score for how likely the user meant that branch: a known field or a wrapper adds 2; any other step into
/// the value, or the right kind of JSON, adds 1.
/// </remarks>
internal sealed class AvroEncoder(BinaryWriter output, long stepsMax)
{
    // Nested unions and defaults can multiply the work. A step is a value, a name, or 16 bytes of either.
    private const int StepsFree = 1_000_000;
    private const int BytesPerStep = 16;

    private long _steps;
    private int _openDefaults; // Above 0 while a field's default is written in place of the user's JSON.

    public static byte[] Encode(AvroType root, JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Undefined) throw new SchemaException("The value is missing.");
        AvroText.Check(JsonMarshal.GetRawUtf8Value(value));
        using MemoryStream bytes = new();
        using BinaryWriter output = new(bytes);
        AvroEncoder encoder = new(output, StepsFree + (long)AvroText.Length(value));
        if (encoder.Write(root, value, depth: 0) is Mismatch mismatch) throw new SchemaException(root.SimpleName + mismatch.Describe());
        if (root.Kind != AvroKind.Bytes) return bytes.ToArray();

        // Confluent's serializers write bytes at the top level without a length.
        AvroReader reader = new(bytes.ToArray());
        return reader.Take(reader.ReadLong()).ToArray();
    }

    private static Mismatch WrongValue(AvroType type, JsonElement value) =>
        new(0, () => $": Expected {AvroScalars.DescribeExpected(type)}, but found {AvroText.Excerpt(value)}.");

    private Mismatch? Write(AvroType type, JsonElement value, int depth)
    {
        if (depth > SchemaLimits.Depth) throw new SchemaException(AvroText.TooDeep("The value with its defaults"));
        Spend(value.ValueKind is JsonValueKind.Object or JsonValueKind.Array ? 0 : AvroText.Length(value));
        Mismatch? mismatch = (type, value.ValueKind) switch
        {
            (AvroUnion union, _) => WriteUnion(union, value, depth),
            (AvroRecord record, JsonValueKind.Object) => WriteRecord(record, value, depth + 1),
            (AvroCollection { Kind: AvroKind.Map } map, JsonValueKind.Object) => WriteMap(map.Items, value, depth + 1),
            (AvroCollection { Kind: AvroKind.Array } array, JsonValueKind.Array) => WriteArray(array.Items, value, depth + 1),
            _ => AvroScalars.TryWrite(output, type, value, isDefault: _openDefaults > 0) ? null : WrongValue(type, value),
        };
        if (output.BaseStream.Length <= SchemaLimits.DecodedBytes) return mismatch;
        throw new SchemaException($"As Avro, the value exceeds the limit of {SchemaLimits.DecodedBytes:N0} bytes.");
    }

    private Mismatch? WriteRecord(AvroRecord record, JsonElement value, int depth)
    {
        Dictionary<string, JsonElement> given = [];
        foreach (JsonProperty property in value.EnumerateObject())
        {
            string name = SpendOnName(property);
            if (_openDefaults == 0 && !record.Fields.ContainsKey(name))
                return new Mismatch(0, () => $": The {record} has no such field. It has: {AvroText.List(record.Fields.Keys)}.").At(name);
            if (!given.TryAdd(name, property.Value)) return new Mismatch(1, () => ": The field is given twice.").At(name);
        }

        foreach ((string name, AvroField field) in record.Fields)
        {
            Mismatch? mismatch = given.TryGetValue(name, out JsonElement item)
                ? Write(field.Type, item, depth)
                : WriteDefault(field, depth);
            if (mismatch is not null) return mismatch.At(name, progress: 2);
        }

        return null;
    }

    private Mismatch? WriteDefault(AvroField field, int depth)
    {
        if (field.Default is not JsonElement value) return new Mismatch(0, () => ": The field is missing, and has no default.");
        _openDefaults++;
        Mismatch? mismatch = Write(field.Type, value, depth);
        _openDefaults--;
        return mismatch is null ? null : new Mismatch(0, () => ": The field is missing, and its default does not fit its type.");
    }

    private Mismatch? WriteMap(AvroType items, JsonElement value, int depth)
    {
        if (value.GetPropertyCount() > 0) AvroScalars.WriteLong(output, value.GetPropertyCount());
        foreach (JsonProperty property in value.EnumerateObject())
        {
            string key = SpendOnName(property);
            AvroScalars.WriteBytes(output, Encoding.UTF8.GetBytes(key));
            if (Write(items, property.Value, depth) is Mismatch mismatch) return mismatch.At(key);
        }

        AvroScalars.WriteLong(output, 0); // A block of 0 items ends the collection.
        return null;
    }

    private Mismatch? WriteArray(AvroType items, JsonElement value, int depth)
    {
        if (value.GetArrayLength() > 0) AvroScalars.WriteLong(output, value.GetArrayLength());
        foreach ((int index, JsonElement item) in value.EnumerateArray().Index())
        {
            if (Write(items, item, depth) is Mismatch mismatch) return mismatch.At(index);
        }

        AvroScalars.WriteLong(output, 0); // A block of 0 items ends the collection.
        return null;
    }

    private Mismatch? WriteUnion(AvroUnion union, JsonElement value, int depth)
    {
        long start = output.BaseStream.Length;
        Mismatch? best = null;
        foreach ((AvroType branch, JsonElement content, int progress) in Attempts(union, value))
        {
            AvroScalars.WriteLong(output, union.Branches.IndexOf(branch.Name));
            if (Write(branch, content, depth) is not Mismatch mismatch) return null;
            output.BaseStream.SetLength(start);
            int reached = mismatch.Progress + progress;
            if (reached > (best?.Progress ?? 0)) best = mismatch with { Progress = reached };
        }

        return best ?? WrongValue(union, value);
    }

    /// <summary>First the branch that a wrapper names, then those that are decoded to this kind of JSON, then the others.</summary>
    private IEnumerable<Attempt> Attempts(AvroUnion union, JsonElement value)
    {
        if (_openDefaults > 0)
        {
            // A default has no wrapper, and belongs to the first branch that takes it.
            foreach (AvroType branch in union.Branches.Values) yield return new(branch, value, Progress: 0);
            yield break;
        }

        // ByJsonKind lists both booleans under True.
        JsonValueKind kind = value.ValueKind == JsonValueKind.False ? JsonValueKind.True : value.ValueKind;
        if (kind == JsonValueKind.Object && value.GetPropertyCount() == 1)
        {
            JsonProperty wrapper = value.EnumerateObject().First();
            if (union.Branches.TryGetValue(SpendOnName(wrapper), out AvroType? named)) yield return new(named, wrapper.Value, Progress: 2);
        }

        foreach (AvroType branch in union.ByJsonKind[kind]) yield return new(branch, value, Progress: 1);
        foreach (AvroType branch in union.Branches.Values.Where(each => each.JsonKind != kind))
            yield return new(branch, value, Progress: 0);
    }

    private string SpendOnName(JsonProperty property)
    {
        string name = property.Name;
        Spend(name.Length);
        return name;
    }

    private void Spend(int bytes)
    {
        _steps += 1 + (bytes / BytesPerStep);
        if (_steps <= stepsMax) return;
        throw new SchemaException($"Encoding exceeds the limit of {StepsFree:N0} steps, plus 1 per byte of JSON. "
            + "Name the branches of unions, as in {\"string\":\"a\"}, and rely on fewer defaults.");
    }

    /// <summary>A branch of a union to try, with the value for it.</summary>
    /// <param name="Progress">Added to that of a mismatch, so that a likelier branch is reported.</param>
    private readonly record struct Attempt(AvroType Branch, JsonElement Content, int Progress);

    /// <summary>Why a value does not fit a type.</summary>
    /// <param name="Progress">How far the value fitted. A union reports the branch that came furthest.</param>
    /// <param name="Describe">Gives the path and the problem. Most mismatches in unions are never shown.</param>
    private sealed record Mismatch(int Progress, Func<string> Describe)
    {
        public Mismatch At(string name, int progress = 1) => new(Progress + progress, () => $".{AvroText.Excerpt(name)}{Describe()}");

        public Mismatch At(int index) => new(Progress + 1, () => $"[{index}]{Describe()}");
    }
}
