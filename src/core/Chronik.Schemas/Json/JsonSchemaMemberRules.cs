using static Chronik.Schemas.JsonSchemaConflict;

namespace Chronik.Schemas;

/// <summary>The compatibility rules for the properties of objects and the items of arrays.</summary>
/// <remarks>
/// A member is a property or an item. A schema lists a member by name or index, covers it with a subschema for many members, allows any
/// value for it (open), or forbids it (closed). A node has a <c>Verdict</c> if its schema is the literal true or false.
/// </remarks>
internal sealed class JsonSchemaMemberRules(JsonSchemaComparer comparer)
{
    public IEnumerable<JsonSchemaFinding> CompareObjects(JsonSchemaObject reader, JsonSchemaObject writer) =>
        reader.Properties.Keys.Union(writer.Properties.Keys).SelectMany(name => Property(name, reader, writer))
            .Concat(Dependencies(reader, writer))
            .Concat(Unlisted("additional", "Properties", reader.Additional, writer.Additional))
            .Concat(Unlisted("unevaluated", "Properties", reader.Unevaluated, writer.Unevaluated));

    public IEnumerable<JsonSchemaFinding> CompareArrays(JsonSchemaArray reader, JsonSchemaArray writer) =>
        Enumerable.Range(0, Math.Max(reader.Tuple?.Length ?? 0, writer.Tuple?.Length ?? 0)).SelectMany(i => Item(i, reader, writer))
            .Concat(AllItems(reader, writer))
            .Concat(Unlisted("additional", "Items", reader.Additional, writer.Additional))
            .Concat(Unlisted("unevaluated", "Items", reader.Unevaluated, writer.Unevaluated));

    private static bool AllowsAll(JsonSchemaNode node) => JsonSchemaShape.Of(node).Kind == "true";

    private static JsonSchemaNode? Restriction(JsonSchemaNode? node) => node is { Verdict: true } ? null : node;

    private static MemberRule RuleForUnlisted(JsonSchemaContainer rules) => (Restriction(rules.Additional) ?? rules.Unevaluated) switch
    {
        null or { Verdict: true } => new(Presence.Open),
        { Verdict: false } => new(Presence.Closed),
        JsonSchemaNode schema => new(Presence.Covered, schema),
    };

    private static MemberRule Find(JsonSchemaArray rules, int index) =>
        rules.Tuple?.ElementAtOrDefault(index) is { } item ? new(Presence.Listed, item) : RuleForUnlisted(rules);

    private MemberRule Find(JsonSchemaObject rules, string name)
    {
        if (rules.Properties.TryGetValue(name, out JsonSchemaNode? property)) return new(Presence.Listed, property);
        foreach ((JsonSchemaPattern pattern, JsonSchemaNode schema) in rules.Patterns)
        {
            if (pattern.IsMatch(name, comparer.Budget)) return new(Presence.Covered, schema);
        }

        // For Confluent's registry, an object with patternProperties is never open.
        MemberRule rest = RuleForUnlisted(rules);
        return rest.Presence == Presence.Open && rules.Patterns.Length > 0 ? new(Presence.Closed) : rest;
    }

    private IEnumerable<JsonSchemaFinding> Property(string name, JsonSchemaObject reader, JsonSchemaObject writer)
    {
        comparer.Budget.SpendOnText(name.Length);
        MemberRule read = Find(reader, name);
        MemberRule written = Find(writer, name);
        bool isRequired = read.Presence == Presence.Listed && reader.Required.Contains(name);
        bool needsValue = isRequired && !read.Schema!.HasDefault;
        string? rule = written.Presence switch
        {
            _ when !needsValue => null,
            Presence.Listed => writer.Required.Contains(name) ? null : "REQUIRED_ATTRIBUTE_ADDED",
            Presence.Open => AllowsAll(read.Schema!) ? null : "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
            _ => "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL",
        };
        string advice = comparer.IsReaderNew ? "Make it optional, or give it a default." : "Keep it as a required property.";
        if (rule is not null) yield return new JsonSchemaConflict(rule, "requires this property", "does not", advice, "." + name);
        if (Member("property", "." + name, read, written) is { } finding) yield return finding;
    }

    private IEnumerable<JsonSchemaFinding> Item(int index, JsonSchemaArray reader, JsonSchemaArray writer)
    {
        comparer.Budget.Spend(1);
        if (Member("item", $"[{index}]", Find(reader, index), Find(writer, index)) is { } finding) yield return finding;
    }

    private JsonSchemaFinding? Member(string member, string step, MemberRule read, MemberRule written)
    {
        // At least one side lists the member. So if one side has no schema for it, the other side has one.
        if (read.Schema is not null && written.Schema is not null) return new JsonSchemaPair(read.Schema, written.Schema, step);
        if (written.Presence == Presence.Open && !AllowsAll(read.Schema!))
            return Conflict("ADDED_TO_OPEN", $"restricts this {member}", "is open and allows any value for it", comparer.IsReaderNew);
        if (read.Presence == Presence.Closed && written.Schema!.Verdict != false)
            return Conflict("REMOVED_FROM_CLOSED", $"is closed and lacks this {member}", "has it", !comparer.IsReaderNew);
        return null;

        JsonSchemaConflict Conflict(string change, string reader, string writer, bool isNew)
        {
            string rule = $"{member.ToUpperInvariant()}_{change}_CONTENT_MODEL";
            return new(rule, reader, writer, isNew ? "Leave it out." : "Keep it.", step) { PassesIfLenient = member == "property" };
        }
    }

    private IEnumerable<JsonSchemaFinding> Dependencies(JsonSchemaObject reader, JsonSchemaObject writer)
    {
        foreach ((string name, HashSet<string> needed) in reader.DependentRequired)
        {
            comparer.Budget.SpendOnText(name.Length);
            HashSet<string> written = writer.DependentRequired.GetValueOrDefault(name) ?? [];
            if (JsonSchemaValueRules.FirstMissing(needed, written, comparer.Budget) is not { } other) continue;
            string change = JsonSchemaValueRules.FirstMissing(written, needed, comparer.Budget) is null ? "EXTENDED" : "CHANGED";
            yield return Conflict($"DEPENDENCY_ARRAY_{(written.Count == 0 ? "ADDED" : change)}", $"requires {other}", name);
        }

        foreach ((string name, JsonSchemaNode schema) in reader.DependentSchemas)
        {
            comparer.Budget.SpendOnText(name.Length);
            yield return writer.DependentSchemas.TryGetValue(name, out JsonSchemaNode? written)
                ? new JsonSchemaPair(schema, written, "")
                : Conflict("DEPENDENCY_SCHEMA_ADDED", "applies another schema", name);
        }

        static JsonSchemaConflict Conflict(string rule, string demand, string name) =>
            new(rule, $"{demand} if this property is present", "does not", AdviceToKeep("the dependencies"), "." + name);
    }

    private static IEnumerable<JsonSchemaFinding> AllItems(JsonSchemaArray reader, JsonSchemaArray writer)
    {
        if (reader.IsUnique && !writer.IsUnique)
            yield return new JsonSchemaConflict("UNIQUE_ITEMS_ADDED", "requires unique items", "does not", AdviceToKeep("uniqueItems"));
        if (Restriction(reader.Items) is not { } items) yield break;
        yield return writer.Items is null
            ? new JsonSchemaConflict("SCHEMA_ADDED", "has one schema for all items", "does not", AdviceToKeep("items"))
            : new JsonSchemaPair(items, writer.Items, "[*]");
    }

    private static IEnumerable<JsonSchemaFinding> Unlisted(string kind, string members, JsonSchemaNode? reader, JsonSchemaNode? writer)
    {
        if (reader is null or { Verdict: true } || writer is { Verdict: false }) return [];
        bool isObject = members == "Properties";
        if (reader.Verdict is null && writer is { Verdict: null }) return [new JsonSchemaPair(reader, writer, isObject ? ".*" : "[*]")];
        string change = reader.Verdict is null ? "NARROWED" : "REMOVED";
        string verb = reader.Verdict is null ? "restricts" : "forbids";
        string rule = $"{kind}_{members}_{change}".ToUpperInvariant();
        string words = $"{kind} {members.ToLowerInvariant()}";
        return
        [
            new JsonSchemaConflict(rule, $"{verb} {words}", "does not", AdviceToKeep($"the rule for {words}"))
            {
                PassesIfLenient = isObject
            }
        ];
    }

    private enum Presence
    {
        Listed,

        /// <summary>By a pattern, or by the schema for all other members.</summary>
        Covered,
        Open,
        Closed,
    }

    /// <summary>What one schema says about one property or item.</summary>
    private readonly record struct MemberRule(Presence Presence, JsonSchemaNode? Schema = null);
}
