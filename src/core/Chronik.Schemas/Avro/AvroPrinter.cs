using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>
/// Prints a schema with its properties in the order of Java's Avro library. It quotes strings itself, since .NET's JSON writer escapes
/// emoji. <c>space</c> is the enclosing Avro namespace.
/// </summary>
/// <param name="mayDefine">False for the named types that appear by their name only.</param>
internal sealed class AvroPrinter(Func<AvroType, bool> mayDefine, bool isSorted = false, bool hasDocs = true)
{
    private readonly StringBuilder _text = new();
    private readonly HashSet<string> _printed = [];

    private bool UnifiesNumbers { get; init; }

    /// <summary>A text that does not depend on references, on the order of properties, or on the spelling of numbers.</summary>
    public static string PrintNormalized(AvroType type) => new AvroPrinter(_ => true, isSorted: true) { UnifiesNumbers = true }.Print(type);

    /// <summary>A text that two definitions of one name share if they mean the same.</summary>
    public static string Outline(AvroType type) => new AvroPrinter(each => each == type, isSorted: true, hasDocs: false).Print(type);

    public string Print(AvroType type)
    {
        Write(type, space: "", depth: 0);
        return _text.ToString();
    }

    private static string Shorten(string fullName, string space)
    {
        string simple = AvroType.SimpleNameOf(fullName);
        return AvroType.NamespaceOf(fullName) == space && !AvroType.Primitives.ContainsKey(simple) ? simple : fullName;
    }

    private void Write(AvroType type, string space, int depth)
    {
        if (depth > SchemaLimits.Depth) throw new SchemaException(AvroText.TooDeep("The schema with its references"));
        if (_text.Length > SchemaLimits.DecodedBytes)
            throw new SchemaException($"The schema with its references exceeds the limit of {SchemaLimits.DecodedBytes:N0} characters.");
        if (type is AvroUnion union) List('[', union.Branches.Values, branch => Write(branch, space, depth), ']');
        else if (TryClaimDefinition(type)) Define(type, space, depth);
        else Quote(Shorten(type.Name, space));
    }

    /// <summary>True if the type must be written in full here. Records a named type as printed, so later uses get only its name.</summary>
    private bool TryClaimDefinition(AvroType type)
    {
        if (type.IsNamed) return mayDefine(type) && _printed.Add(type.Name); // Only at its first use.
        return type is AvroCollection || type.Attributes.Properties.Length > 0;
    }

    private void Define(AvroType type, string outerSpace, int depth)
    {
        string space = type.IsNamed ? AvroType.NamespaceOf(type.Name) : outerSpace;
        _text.Append("{\"type\":");
        Quote(type is AvroRecord { IsError: true } ? "error" : AvroType.WordFor(type.Kind));
        if (type.IsNamed) WriteIfPresent("name", type.SimpleName);
        if (space != outerSpace) WriteIfPresent("namespace", space);
        bool dropsDoc = !hasDocs || (isSorted && type.Attributes.Doc == "");
        if (!dropsDoc) WriteIfPresent("doc", type.Attributes.Doc);
        switch (type)
        {
            case AvroCollection collection:
                Key(type.Kind == AvroKind.Map ? "values" : "items").Write(collection.Items, space, depth + 1);
                break;
            case AvroRecord record:
                Key("fields").List('[', record.Fields.Values, field => Write(field, space, depth), ']');
                break;
            case AvroEnum enumeration:
                Key("symbols").List('[', enumeration.Symbols, Quote, ']');
                WriteIfPresent("default", enumeration.Default);
                break;
            case { Kind: AvroKind.Fixed }:
                Key("size")._text.Append(type.Size);
                break;
        }

        WriteProperties(type.Attributes, isLogical: type.Time is not null || type.Decimal is not null || type.IsUuid);
        // A leading dot keeps an alias without a namespace from inheriting the type's namespace.
        WriteAliases(type.Attributes, alias => space != "" && !alias.Contains('.') ? $".{alias}" : Shorten(alias, space));
        _text.Append('}');
    }

    private void Write(AvroField field, string space, int depth)
    {
        _text.Append("{\"name\":");
        Quote(field.Name);
        Key("type").Write(field.Type, space, depth + 1);
        if (hasDocs) WriteIfPresent("doc", field.Attributes.Doc);
        if (field.Default is JsonElement value) Key("default").Write(value);
        WriteIfPresent("order", field.Order);
        WriteAliases(field.Attributes, alias => alias);
        WriteProperties(field.Attributes, isLogical: false);
        _text.Append('}');
    }

    private void WriteAliases(AvroAttributes attributes, Func<string, string> spell)
    {
        if (attributes.Aliases is not [])
            Key("aliases").List('[', SortIfWanted(attributes.Aliases, alias => alias).Select(spell), Quote, ']');
    }

    private void WriteProperties(AvroAttributes attributes, bool isLogical)
    {
        IEnumerable<KeyValuePair<string, JsonElement>> properties = SortIfWanted(attributes.Properties, each => each.Key);
        if (isSorted && isLogical) properties = properties.OrderByDescending(each => each.Key is "logicalType" or "precision" or "scale");
        foreach ((string key, JsonElement value) in properties) Key(key).Write(value);
    }

    private void Write(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Object) List('{', SortIfWanted(AvroText.Properties(value), each => each.Key), Write, '}');
        else if (value.ValueKind == JsonValueKind.Array) List('[', value.EnumerateArray(), Write, ']');
        else if (value.ValueKind == JsonValueKind.String) Quote(value.GetString()!);
        else _text.Append(UnifiesNumbers && value.ValueKind == JsonValueKind.Number ? Unified(value) : value.GetRawText());
    }

    /// <summary>Libraries read a number as a long if they can, and otherwise as a double.</summary>
    private static string Unified(JsonElement number)
    {
        string text = number.GetRawText();
        if (!number.TryGetInt64(out _) && number.TryGetDouble(out double real) && double.IsFinite(real))
            text = real.ToString(CultureInfo.InvariantCulture);
        return JsonSchemaNumber.Parse(text).ToString();
    }

    private void Write(KeyValuePair<string, JsonElement> property)
    {
        Quote(property.Key);
        _text.Append(':');
        Write(property.Value);
    }

    private IEnumerable<T> SortIfWanted<T>(IEnumerable<T> items, Func<T, string> key) =>
        isSorted ? items.OrderBy(key, StringComparer.Ordinal) : items;

    private void List<T>(char open, IEnumerable<T> items, Action<T> write, char close)
    {
        _text.Append(open);
        foreach ((int index, T item) in items.Index())
        {
            if (index > 0) _text.Append(',');
            write(item);
        }

        _text.Append(close);
    }

    private void WriteIfPresent(string key, string? value)
    {
        if (value is not null) Key(key).Quote(value);
    }

    /// <summary>Writes a comma and a property's name. Returns this printer, on which the caller writes the value.</summary>
    private AvroPrinter Key(string key)
    {
        _text.Append(',');
        Quote(key);
        _text.Append(':');
        return this;
    }

    private void Quote(string text)
    {
        _text.Append('"');
        foreach (char each in text)
        {
            int escape = "\"\\\b\f\n\r\t".IndexOf(each);
            if (escape >= 0) _text.Append('\\').Append("\"\\bfnrt"[escape]);
            else if (each < ' ') _text.Append($"\\u{(int)each:X4}");
            else _text.Append(each);
        }

        _text.Append('"');
    }
}
