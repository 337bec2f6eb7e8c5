using System.Runtime.InteropServices;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>Walks one value through a schema, up to the first violation.</summary>
internal sealed class JsonSchemaValidator(JsonSchemaBudget budget)
{
    private readonly JsonSchemaAssertions _assertions = new(budget);
    private readonly List<JsonSchemaResource> _scope = []; // The resources of the schemas being checked, outermost first.

    /// <param name="evaluated">
    /// If the value fits, the indexes of the properties or items that the schema has checked are added to this set. Null unless an
    /// enclosing schema needs them for unevaluatedProperties or unevaluatedItems.
    /// </param>
    public JsonSchemaViolation? Check(JsonSchemaNode node, JsonElement value, HashSet<int>? evaluated = null)
    {
        budget.Spend(1);
        budget.Enter();
        _scope.Add(node.Resource);
        bool isTracking = evaluated is not null || node.Object?.Unevaluated is not null || node.Array?.Unevaluated is not null;
        HashSet<int>? evaluatedHere = isTracking ? [] : null;
        JsonSchemaViolation? violation = _assertions.Check(node, value)
            ?? CheckSubschemas(node, value, evaluatedHere)
            ?? CheckAlternatives(node.AnyOf, value, evaluatedHere, isOneOf: false)
            ?? CheckAlternatives(node.OneOf, value, evaluatedHere, isOneOf: true)
            ?? CheckObject(node.Object, value, evaluatedHere)
            ?? CheckArray(node, value, evaluatedHere);
        budget.Spend(evaluatedHere?.Count ?? 0);
        if (violation is null) evaluated?.UnionWith(evaluatedHere!);
        _scope.RemoveAt(_scope.Count - 1);
        budget.Leave();
        return violation;
    }

    private JsonSchemaViolation? CheckIfPresent(JsonSchemaNode? node, JsonElement value, HashSet<int>? evaluated = null) =>
        node is null ? null : Check(node, value, evaluated);

    private JsonSchemaViolation? CheckSubschemas(JsonSchemaNode node, JsonElement value, HashSet<int>? evaluated)
    {
        JsonSchemaViolation? violation = CheckIfPresent(node.Ref, value, evaluated)
            ?? CheckIfPresent(DynamicTarget(node), value, evaluated);
        foreach (JsonSchemaNode part in node.AllOf ?? [])
        {
            if (violation is not null) break;
            violation = Check(part, value, evaluated);
        }

        if (violation is not null) return violation;
        if (node.Not is not null && Check(node.Not, value) is null) return new("The value fits the schema that \"not\" forbids.");
        if (node.If is null) return null;
        bool fitsIf = Check(node.If, value, evaluated) is null;
        return CheckIfPresent(fitsIf ? node.Then : node.Else, value, evaluated);
    }

    /// <summary>A $dynamicRef to a dynamic anchor means the outermost anchor of that name. Any other one acts like a $ref.</summary>
    private JsonSchemaNode? DynamicTarget(JsonSchemaNode node)
    {
        if (node.DynamicRef is not (JsonSchemaNode target, string anchor)) return node.DynamicRef?.Target;
        foreach (JsonSchemaResource resource in _scope)
        {
            budget.SpendOnText(anchor.Length);
            if (resource.DynamicAnchors.TryGetValue(anchor, out JsonSchemaNode? outermost)) return outermost;
        }

        return target;
    }

    private JsonSchemaViolation? CheckAlternatives(JsonSchemaNode[]? alternatives, JsonElement value, HashSet<int>? evaluated, bool isOneOf)
    {
        if (alternatives is null) return null;
        int fitting = 0;

        // The alternative that got furthest into the value is most likely the one that was meant.
        JsonSchemaViolation? deepest = null;
        foreach (JsonSchemaNode alternative in alternatives)
        {
            JsonSchemaViolation? violation = Check(alternative, value, evaluated);
            if (violation is null) fitting++;
            else if (violation.Depth > (deepest?.Depth ?? 0)) deepest = violation;
            if (fitting > 1 && isOneOf) return new("The value fits more than one alternative of oneOf.");
            // One fit satisfies anyOf, but the set of evaluated members needs all alternatives that fit.
            if (fitting > 0 && !isOneOf && evaluated is null) return null;
        }

        if (fitting > 0) return null;
        return deepest ?? new($"The value fits no alternative of {(isOneOf ? "oneOf" : "anyOf")}.");
    }

    private JsonSchemaViolation? CheckObject(JsonSchemaObject? rules, JsonElement value, HashSet<int>? evaluated)
    {
        if (rules is null || value.ValueKind != JsonValueKind.Object) return null;
        if (CheckPresence(rules, value, evaluated) is { } missing) return missing;
        int position = 0;
        foreach (JsonProperty property in value.EnumerateObject())
        {
            JsonSchemaViolation? violation = CheckName(rules, property) ?? CheckProperty(rules, property, position++, evaluated);
            if (violation is not null) return violation.In(property.Name);
        }

        return null;
    }

    private JsonSchemaViolation? CheckPresence(JsonSchemaObject rules, JsonElement value, HashSet<int>? evaluated)
    {
        if (rules.Required.Count + rules.DependentRequired.Count + rules.DependentSchemas.Count == 0) return null;
        HashSet<string> present = [.. value.EnumerateObject().Select(NameOf)];
        JsonSchemaViolation? violation = _assertions.CheckRequired(rules.Required, present);
        foreach (string name in present)
        {
            if (rules.DependentRequired.GetValueOrDefault(name) is { } others) violation ??= _assertions.CheckRequired(others, present);
            violation ??= CheckIfPresent(rules.DependentSchemas.GetValueOrDefault(name), value, evaluated);
        }

        return violation;
    }

    private string NameOf(JsonProperty property)
    {
        string name = property.Name;
        budget.SpendOnText(name.Length);
        return name;
    }

    private JsonSchemaViolation? CheckName(JsonSchemaObject rules, JsonProperty property)
    {
        if (rules.PropertyNames is null) return null;
        byte[] quoted = [(byte)'"', .. JsonMarshal.GetRawUtf8PropertyName(property), (byte)'"'];
        budget.SpendOnText(quoted.Length);
        return Check(rules.PropertyNames, JsonElement.Parse(quoted)) is null ? null : new("The name does not fit propertyNames.");
    }

    private JsonSchemaViolation? CheckProperty(JsonSchemaObject rules, JsonProperty property, int position, HashSet<int>? evaluated)
    {
        string name = NameOf(property);
        bool isListed = rules.Properties.TryGetValue(name, out JsonSchemaNode? schema);
        foreach ((JsonSchemaPattern pattern, JsonSchemaNode patternSchema) in rules.Patterns)
        {
            if (!pattern.IsMatch(name, budget)) continue;
            if (Check(patternSchema, property.Value) is { } violation) return violation;
            isListed = true;
        }

        if (!isListed) schema = rules.Additional ?? Unevaluated(rules, position, evaluated);
        if (!isListed && schema is { Verdict: false }) return new("The schema has no such property.");
        if (isListed || schema is not null) evaluated?.Add(position);
        return CheckIfPresent(schema, property.Value);
    }

    private JsonSchemaViolation? CheckArray(JsonSchemaNode node, JsonElement value, HashSet<int>? evaluated)
    {
        if (node.Array is not { } rules || value.ValueKind != JsonValueKind.Array) return null;
        int position = 0;
        int contained = 0;
        foreach (JsonElement item in value.EnumerateArray())
        {
            budget.Spend(1);
            if (rules.Contains is not null && Check(rules.Contains, item) is null)
            {
                contained++;
                if (node.Resource.Draft == JsonSchemaDraft.Draft2020) evaluated?.Add(position);
            }

            JsonSchemaNode? schema = rules.Tuple is null ? rules.Items : rules.Tuple.ElementAtOrDefault(position) ?? rules.Additional;
            schema ??= Unevaluated(rules, position, evaluated);
            if (CheckIfPresent(schema, item) is { } violation) return violation.In(position);
            if (schema is not null) evaluated?.Add(position);
            position++;
        }

        return JsonSchemaAssertions.CheckCount(node, JsonSchemaMeasure.Contains, contained);
    }

    private static JsonSchemaNode? Unevaluated(JsonSchemaContainer rules, int position, HashSet<int>? evaluated) =>
        evaluated?.Contains(position) == false ? rules.Unevaluated : null;
}
