namespace Chronik.Schemas;

/// <summary>What a bound applies to.</summary>
internal enum JsonSchemaMeasure
{
    Value,
    Length,
    Items,
    Contains,
    Properties,
}

/// <summary>A keyword that sets a minimum or a maximum.</summary>
/// <param name="Rule">How the names of its compatibility rules begin.</param>
internal sealed record JsonSchemaBound(string Keyword, string Rule, JsonSchemaMeasure Measure, bool IsMaximum, bool IsExclusive = false)
{
    public static readonly JsonSchemaBound[] All =
    [
        new("minimum", "MINIMUM", JsonSchemaMeasure.Value, IsMaximum: false),
        new("maximum", "MAXIMUM", JsonSchemaMeasure.Value, IsMaximum: true),
        new("exclusiveMinimum", "EXCLUSIVE_MINIMUM", JsonSchemaMeasure.Value, IsMaximum: false, IsExclusive: true),
        new("exclusiveMaximum", "EXCLUSIVE_MAXIMUM", JsonSchemaMeasure.Value, IsMaximum: true, IsExclusive: true),
        new("minLength", "MIN_LENGTH", JsonSchemaMeasure.Length, IsMaximum: false),
        new("maxLength", "MAX_LENGTH", JsonSchemaMeasure.Length, IsMaximum: true),
        new("minItems", "MIN_ITEMS", JsonSchemaMeasure.Items, IsMaximum: false),
        new("maxItems", "MAX_ITEMS", JsonSchemaMeasure.Items, IsMaximum: true),
        new("minContains", "MIN_CONTAINS", JsonSchemaMeasure.Contains, IsMaximum: false),
        new("maxContains", "MAX_CONTAINS", JsonSchemaMeasure.Contains, IsMaximum: true),
        new("minProperties", "MIN_PROPERTIES", JsonSchemaMeasure.Properties, IsMaximum: false),
        new("maxProperties", "MAX_PROPERTIES", JsonSchemaMeasure.Properties, IsMaximum: true),
    ];

    public bool Allows(JsonSchemaNumber value, JsonSchemaNumber limit)
    {
        int room = IsMaximum ? limit.CompareTo(value) : value.CompareTo(limit);
        return IsExclusive ? room > 0 : room >= 0;
    }
}
