using System.Globalization;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>Tells whether readers can use the default of a field. As in Avro 1.12, it may fit any branch of a union.</summary>
internal sealed class AvroDefaults
{
    private const int BytesPerStep = 256;

    private int _steps;

    public bool IsUsable(AvroField field) => field.Default is { } value && Fits(field.Type, value);

    private bool Fits(AvroType type, JsonElement value)
    {
        Spend(1 + (AvroText.Length(value) / BytesPerStep));
        return (type.Kind, value.ValueKind) switch
        {
            (AvroKind.Union, _) => ((AvroUnion)type).Branches.Values.Any(branch => Fits(branch, value)),
            (AvroKind.Null, JsonValueKind.Null) or (AvroKind.Boolean, JsonValueKind.True or JsonValueKind.False) => true,
            (AvroKind.Int, JsonValueKind.Number) => value.TryGetInt32(out _),
            (AvroKind.Long, JsonValueKind.Number) => value.TryGetInt64(out _),
            (AvroKind.Float or AvroKind.Double, JsonValueKind.Number) => true,
            (AvroKind.Float or AvroKind.Double, JsonValueKind.String) =>
                double.TryParse(value.GetString(), CultureInfo.InvariantCulture, out _),
            (AvroKind.String or AvroKind.Bytes or AvroKind.Fixed, JsonValueKind.String) => true,
            (AvroKind.Enum, JsonValueKind.String) => ((AvroEnum)type).IndexOf(value.GetString()!) >= 0,
            (AvroKind.Array, JsonValueKind.Array) => value.EnumerateArray().All(item => Fits(((AvroCollection)type).Items, item)),
            (AvroKind.Map, JsonValueKind.Object) => value.EnumerateObject().All(item => Fits(((AvroCollection)type).Items, item.Value)),
            (AvroKind.Record, JsonValueKind.Object) => HasFields((AvroRecord)type, AvroText.Properties(value)),
            _ => false,
        };
    }

    private bool HasFields(AvroRecord record, OrderedDictionary<string, JsonElement> given)
    {
        Spend(record.Fields.Count + given.Count);
        return record.Fields.Values.All(
            field => given.TryGetValue(field.Name, out JsonElement value) ? Fits(field.Type, value) : field.Default is not null);
    }

    /// <summary>Counts work, and throws at the limit. Also lets the caller pause or cancel the check.</summary>
    private void Spend(int steps)
    {
        PausePoint.Pass();
        _steps += steps;
        if (_steps > SchemaLimits.ComparisonSteps)
            throw new SchemaException($"The check of the defaults exceeds the limit of {SchemaLimits.ComparisonSteps:N0} steps.");
    }
}
