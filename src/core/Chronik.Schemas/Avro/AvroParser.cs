using System.Text.Json;
using Members = System.Collections.Generic.OrderedDictionary<string, System.Text.Json.JsonElement>;

namespace Chronik.Schemas;

/// <summary>
/// Turns the JSON of one schema into types. The <c>Take</c> methods remove the properties that they read; the remaining properties become
/// attributes. <c>space</c> is the Avro namespace in which names are resolved.
/// </summary>
/// <remarks>Defaults are not checked here, since other registries have stored many that do not fit their type.</remarks>
internal sealed class AvroParser(IReadOnlyDictionary<string, AvroType> referenced)
{
    /// <summary>Names are limited, because the full name of each nested type repeats the namespace.</summary>
    private const int NameLengthMax = 500;
    private const int UuidBytes = 16;

    private readonly Dictionary<string, AvroType> _defined = [];
    private readonly List<string> _path = []; // For error messages: the outermost named type, then the names of the fields.

    public IEnumerable<AvroType> Defined => _defined.Values;

    public AvroType Parse(JsonElement json, string space = "", int depth = 0)
    {
        if (depth > SchemaLimits.Depth) throw Invalid(AvroText.TooDeep("The schema"));
        return json.ValueKind switch
        {
            JsonValueKind.String => Find(json.GetString()!, space),
            JsonValueKind.Array => ParseUnion(json, space, depth),
            JsonValueKind.Object => ParseObject(AvroText.Properties(json), space, depth),
            _ => throw Invalid($"A type must be a name in quotes, an object or an array, not {AvroText.Excerpt(json)}."),
        };
    }

    private static string Qualify(string name, string space) => name.Contains('.') || space == "" ? name : $"{space}.{name}";

    private static AvroAttributes Attributes(Members rest, string? doc, string[] aliases)
    {
        if (rest.Count == 0 && doc is null && aliases is []) return AvroAttributes.None;
        return new AvroAttributes(doc, aliases, [.. rest.Select(each => KeyValuePair.Create(each.Key, each.Value.Clone()))]);
    }

    private static string? TakeOptionalText(Members json, string key) =>
        json.Remove(key, out JsonElement value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    /// <summary>Avro's specification demands that a logical type which does not fit is ignored.</summary>
    private static AvroType Scalar(AvroKind kind, string name, int size, Members rest, AvroAttributes attributes)
    {
        string? logical = TakeOptionalText(rest, "logicalType");
        bool isDecimal = logical == "decimal" && kind is AvroKind.Bytes or AvroKind.Fixed;
        return new AvroType(kind, name)
        {
            Attributes = attributes,
            Size = size,
            Time = AvroTime.Find(logical, kind),
            Decimal = isDecimal ? AvroDecimal.Find(rest) : null,
            IsUuid = logical == "uuid" && (kind == AvroKind.String || size == UuidBytes),
        };
    }

    private AvroType Find(string name, string space) =>
        AvroType.Primitives.GetValueOrDefault(name) ?? FindNamed(Qualify(name, space)) ?? FindNamed(name)
        ?? throw Invalid($"The type \"{AvroText.Excerpt(name)}\" is unknown. Define it before its first use, or add a reference to it.");

    private AvroType? FindNamed(string fullName) => referenced.GetValueOrDefault(fullName) ?? _defined.GetValueOrDefault(fullName);

    private AvroUnion ParseUnion(JsonElement json, string space, int depth)
    {
        OrderedDictionary<string, AvroType> branches = [];
        foreach (JsonElement item in json.EnumerateArray())
        {
            if (item.ValueKind == JsonValueKind.Array) throw Invalid("A union cannot directly hold another union.");
            AvroType branch = Parse(item, space, depth);
            if (!branches.TryAdd(branch.Name, branch)) throw Invalid($"The union holds {branch.Name} twice.");
        }

        return new AvroUnion(branches);
    }

    private AvroType ParseObject(Members json, string space, int depth)
    {
        string typeName = TakeText(json, "type");
        if (typeName is "record" or "error" or "enum" or "fixed") return ParseNamed(typeName, json, space, depth);
        string itemsKey = typeName == "map" ? "values" : "items";
        AvroType? items = typeName is "array" or "map" ? Parse(Take(json, itemsKey), space, depth + 1) : null;
        DropReserved(json);
        AvroAttributes attributes = Attributes(json, doc: null, aliases: []);
        if (items is not null)
            return new AvroCollection(typeName == "map" ? AvroKind.Map : AvroKind.Array, items) { Attributes = attributes };
        AvroType type = Find(typeName, space);
        return type.IsNamed || json.Count == 0 ? type : Scalar(type.Kind, type.Name, size: 0, json, attributes);
    }

    /// <summary>Java's parser drops Avro's own words where they have no meaning, so they must not make a schema differ.</summary>
    private static void DropReserved(Members json)
    {
        ReadOnlySpan<string> reserved = ["name", "namespace", "aliases", "doc", "fields", "symbols", "size", "items", "values"];
        foreach (string key in reserved) json.Remove(key);
    }

    private AvroType ParseNamed(string typeName, Members json, string outerSpace, int depth)
    {
        string name = TakeFullName(json, outerSpace);
        string space = AvroType.NamespaceOf(name);
        bool startsPath = _path.Count == 0;
        if (startsPath) _path.Add(AvroType.SimpleNameOf(name));
        string? doc = TakeOptionalText(json, "doc");
        string[] aliases = [.. TakeAliases(json).Select(alias => Qualify(alias, space).TrimStart('.')).Distinct()];
        string? defaultSymbol = typeName == "enum" ? TakeOptionalText(json, "default") : null;
        JsonElement body = Take(json, typeName switch { "enum" => "symbols", "fixed" => "size", _ => "fields" });
        DropReserved(json);
        AvroAttributes attributes = Attributes(json, doc, aliases);
        AvroType type = typeName switch
        {
            "enum" => new AvroEnum(name, ParseSymbols(body, defaultSymbol), defaultSymbol) { Attributes = attributes },
            "fixed" => Scalar(AvroKind.Fixed, name, ParseSize(body), json, attributes),
            _ => new AvroRecord(name, typeName == "error") { Attributes = attributes },
        };
        if (!_defined.TryAdd(name, type)) throw Invalid($"The type {name} is defined twice. Use only its name the second time.");
        if (type is AvroRecord record)
        {
            foreach (JsonElement field in Items(body, "fields", JsonValueKind.Object)) AddField(record, field, space, depth);
        }

        if (referenced.TryGetValue(name, out AvroType? known) && AvroPrinter.Outline(known) != AvroPrinter.Outline(type))
            throw Invalid($"A reference defines the type {name} differently. Use only its name, or remove the reference.");
        if (startsPath) _path.Clear();
        return known ?? type;
    }

    private string TakeFullName(Members json, string outerSpace)
    {
        string name = Qualify(TakeText(json, "name"), TakeOptionalText(json, "namespace") ?? outerSpace).TrimStart('.');
        CheckLength(name);
        CheckName(AvroType.SimpleNameOf(name));
        return AvroType.Primitives.ContainsKey(name) ? throw Invalid($"The name {name} belongs to a primitive type.") : name;
    }

    private void AddField(AvroRecord record, JsonElement element, string space, int depth)
    {
        Members json = AvroText.Properties(element);
        string name = TakeText(json, "name");
        CheckName(name);
        _path.Add(name);
        AvroType type = Parse(Take(json, "type"), space, depth + 1);
        JsonElement? defaultValue = json.Remove("default", out JsonElement value) ? value.Clone() : null;
        string? order = TakeOptionalText(json, "order")?.ToLowerInvariant();
        if (order == "ascending") order = null;
        if (order is not (null or "descending" or "ignore")) throw Invalid("\"order\" must be ascending, descending or ignore.");
        AvroAttributes attributes = Attributes(json, TakeOptionalText(json, "doc"), TakeAliases(json));
        if (!record.Fields.TryAdd(name, new AvroField(name, type, defaultValue, order, attributes)))
            throw Invalid("The record has this field twice.");
        _path.RemoveAt(_path.Count - 1);
    }

    private string[] ParseSymbols(JsonElement json, string? defaultSymbol)
    {
        string[] symbols = Texts(json, "symbols");
        HashSet<string> seen = [];
        foreach (string symbol in symbols)
        {
            CheckName(symbol);
            if (!seen.Add(symbol)) throw Invalid($"The enum has the symbol {symbol} twice.");
        }

        if (defaultSymbol is null || seen.Contains(defaultSymbol)) return symbols;
        throw Invalid($"The default \"{AvroText.Excerpt(defaultSymbol)}\" is not a symbol of the enum.");
    }

    private int ParseSize(JsonElement json) => json.ValueKind == JsonValueKind.Number && json.TryGetInt32(out int size) && size >= 0
        ? size
        : throw Invalid($"\"size\" must be a whole number from 0 to {int.MaxValue:N0}.");

    private void CheckName(string name)
    {
        CheckLength(name);
        if (name != "" && !char.IsDigit(name[0]) && name.All(each => char.IsLetterOrDigit(each) || each == '_')) return;
        throw Invalid($"The name \"{AvroText.Excerpt(name)}\" is invalid. Use letters, digits and _, and do not start with a digit.");
    }

    private void CheckLength(string name)
    {
        if (name.Length <= NameLengthMax) return;
        throw Invalid($"The name \"{AvroText.Excerpt(name)}\" exceeds the limit of {NameLengthMax} characters.");
    }

    private JsonElement Take(Members json, string key) =>
        json.Remove(key, out JsonElement value) ? value : throw Invalid($"The property \"{key}\" is missing.");

    private string TakeText(Members json, string key) =>
        Take(json, key) is { ValueKind: JsonValueKind.String } value ? value.GetString()! : throw Invalid($"\"{key}\" must be a string.");

    private string[] TakeAliases(Members json)
    {
        string[] aliases = json.Remove("aliases", out JsonElement value) ? [.. Texts(value, "aliases").Distinct()] : [];
        Array.ForEach(aliases, CheckLength);
        return aliases;
    }

    private string[] Texts(JsonElement json, string key) => [.. Items(json, key, JsonValueKind.String).Select(item => item.GetString()!)];

    private JsonElement.ArrayEnumerator Items(JsonElement json, string key, JsonValueKind kind) =>
        json.ValueKind == JsonValueKind.Array && json.EnumerateArray().All(item => item.ValueKind == kind)
            ? json.EnumerateArray()
            : throw Invalid($"\"{key}\" must be an array of {(kind == JsonValueKind.Object ? "objects" : "strings")}.");

    private SchemaException Invalid(string problem) => new(_path.Count == 0 ? problem : $"{string.Join('.', _path)}: {problem}");
}
