using System.Runtime.InteropServices;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>Checks a value against the keywords that have no subschemas.</summary>
internal sealed class JsonSchemaAssertions(JsonSchemaBudget budget)
{
    public JsonSchemaViolation? Check(JsonSchemaNode node, JsonElement value) =>
        CheckType(node, value) ?? CheckEnum(node, value) ?? value.ValueKind switch
        {
            JsonValueKind.String => CheckString(node, value),
            JsonValueKind.Number => CheckNumber(node, value),
            JsonValueKind.Array => CheckCount(node, JsonSchemaMeasure.Items, value.GetArrayLength()) ?? CheckUnique(node, value),
            JsonValueKind.Object => CheckCount(node, JsonSchemaMeasure.Properties, value.GetPropertyCount()),
            _ => null,
        };

    public static JsonSchemaViolation? CheckCount(JsonSchemaNode node, JsonSchemaMeasure measure, int count) =>
        node.Bounds.Length == 0 ? null : CheckBounds(node, measure, JsonSchemaNumber.Parse($"{count}"));

    public JsonSchemaViolation? CheckRequired(HashSet<string> required, HashSet<string> present)
    {
        foreach (string name in required)
        {
            budget.SpendOnText(name.Length);
            if (!present.Contains(name)) return new JsonSchemaViolation("This required property is missing.").In(name);
        }

        return null;
    }

    private static JsonSchemaViolation? CheckBounds(JsonSchemaNode node, JsonSchemaMeasure measure, JsonSchemaNumber found)
    {
        foreach ((JsonSchemaBound bound, JsonSchemaNumber limit) in node.Bounds)
        {
            if (bound.Measure == measure && !bound.Allows(found, limit)) return new($"Found {found}, but {bound.Keyword} is {limit}.");
        }

        return null;
    }

    private JsonSchemaViolation? CheckType(JsonSchemaNode node, JsonElement value)
    {
        if (node.Verdict == false) return new("The schema allows no value here."); // The schema is the literal false.
        string type = value.ValueKind switch
        {
            JsonValueKind.Object => "object",
            JsonValueKind.Array => "array",
            JsonValueKind.String => "string",
            JsonValueKind.Number => "number",
            JsonValueKind.Null => "null",
            _ => "boolean",
        };
        if (node.Types is null || node.Types.Contains(type)) return null;
        if (type == "number" && node.Types.Contains("integer") && IsInteger(value)) return null;
        return new($"Expected {string.Join(" or ", node.Types)}, but found {type}.");
    }

    private JsonSchemaViolation? CheckEnum(JsonSchemaNode node, JsonElement value)
    {
        if (node.Enum is null && node.Const is null) return null;
        string key = Key(value);
        if (node.Const is not null && node.Const != key) return new($"Expected {JsonSchemaText.Excerpt(node.Const)}.");
        return node.Enum?.Contains(key) == false ? new("The value is not in the schema's enum.") : null;
    }

    private JsonSchemaViolation? CheckString(JsonSchemaNode node, JsonElement value)
    {
        if (node.Bounds.Length == 0 && node.Pattern is null) return null;
        string text = value.GetString()!;
        budget.SpendOnText(text.Length);
        // JSON Schema counts code points, so a surrogate pair counts once.
        if (CheckCount(node, JsonSchemaMeasure.Length, text.Length - text.Count(char.IsLowSurrogate)) is { } violation) return violation;
        return node.Pattern?.IsMatch(text, budget) == false ? new($"The text does not match the pattern {node.Pattern}.") : null;
    }

    private JsonSchemaViolation? CheckNumber(JsonSchemaNode node, JsonElement value)
    {
        if (node.Bounds.Length == 0 && node.MultipleOf is null) return null;
        JsonSchemaNumber number = Number(value);
        if (node.MultipleOf is { } factor && !number.IsMultipleOf(factor, budget)) return new($"{number} is not a multiple of {factor}.");
        return CheckBounds(node, JsonSchemaMeasure.Value, number);
    }

    private JsonSchemaViolation? CheckUnique(JsonSchemaNode node, JsonElement value)
    {
        if (node.Array is not { IsUnique: true }) return null;
        HashSet<string> keys = [];
        foreach (JsonElement item in value.EnumerateArray())
        {
            // All earlier items were unique, so keys.Count is this item's index.
            if (!keys.Add(Key(item))) return new JsonSchemaViolation("The items must be unique, and this one is not.").In(keys.Count);
        }

        return null;
    }

    private bool IsInteger(JsonElement value) => value.TryGetInt64(out _) || Number(value).IsInteger;

    private JsonSchemaNumber Number(JsonElement value)
    {
        string text = value.GetRawText();
        budget.SpendOnText(text.Length);
        return JsonSchemaNumber.Parse(text);
    }

    /// <summary>A text that is the same for equal JSON values. Charges the budget for it.</summary>
    private string Key(JsonElement value)
    {
        int length = JsonMarshal.GetRawUtf8Value(value).Length;
        if (value.ValueKind is JsonValueKind.Object or JsonValueKind.Array) budget.Spend(length);
        else budget.SpendOnText(length);
        return JsonSchemaText.EqualityKey(value);
    }
}
