using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>An Avro schema, for data in Avro's binary encoding.</summary>
internal sealed class AvroSchema : ParsedSchema
{
    private readonly AvroType _root;
    private readonly AvroType[] _defined;
    private readonly AvroSchema[] _references;

    private AvroSchema(AvroType root, AvroType[] defined, AvroSchema[] references)
    {
        _root = root;
        _defined = defined;
        _references = references;
        Canonical = Print(isSorted: false);
    }

    public override SchemaType Type => SchemaType.Avro;

    public override string Canonical { get; }

    public override IEnumerable<string> TopLevelFields => _root is AvroRecord record ? record.Fields.Keys : [];

    public override string Normalized => field ??= Print(isSorted: true);

    public override int LookUpHash => MeaningHash.GetHashCode(StringComparison.Ordinal);

    /// <summary>
    /// Equal for schemas that differ only in spelling. It is a hash of the sorted text with all references written out, because that text
    /// may be far larger than the schema.
    /// </summary>
    private string MeaningHash => field ??= Convert.ToHexString(SHA256.HashData(MemoryMarshal.AsBytes(PrintMeaning().AsSpan())));

    /// <exception cref="SchemaException">The schema is invalid, or exceeds a limit.</exception>
    public static AvroSchema Parse(string text, IReadOnlyList<ResolvedReference> references)
    {
        AvroSchema[] direct = [.. references.Select(AsAvro)];
        using JsonDocument json = AvroText.ParseSchema(text);
        AvroParser parser = new(TypesOf(direct));
        AvroType root = parser.Parse(json.RootElement);
        return new AvroSchema(root, [.. parser.Defined], direct);
    }

    /// <exception cref="SchemaException">With its references inlined, the schema exceeds a limit.</exception>
    public override string? InFormat(string format) =>
        format.Equals("resolved", StringComparison.OrdinalIgnoreCase) ? new AvroPrinter(mayDefine: _ => true).Print(_root) : null;

    public override bool IsSpellingOf(ParsedSchema stored) => stored is AvroSchema other && other.MeaningHash == MeaningHash;

    public override IEnumerable<string> Flaws()
    {
        AvroDefaults defaults = new();
        return
            from record in _defined.OfType<AvroRecord>()
            from field in record.Fields.Values
            where field.Default is not null && !defaults.IsUsable(field)
            select $"{record.Name}.{field.Name}: The default, {AvroText.Excerpt(field.Default!.Value)}, is no {field.Type}.";
    }

    public override IReadOnlyList<Incompatibility> ProblemsReading(ParsedSchema writer, Comparison comparison) => writer is AvroSchema other
        ? AvroComparer.Compare(_root, other._root, comparison)
        : throw new SchemaException("An Avro schema can only be compared with another Avro schema.");

    public override string? Validate(ReadOnlySpan<byte> data, ReadOnlySpan<int> message) => AvroDecoder.Read(_root, data, json: null);

    public override void Decode(ReadOnlySpan<byte> data, ReadOnlySpan<int> message, Utf8JsonWriter json)
    {
        if (AvroDecoder.Read(_root, data, json) is string problem) throw new SchemaException(problem);
    }

    public override byte[] Encode(JsonElement value, ReadOnlySpan<int> message)
    {
        byte[] data = AvroEncoder.Encode(_root, value);

        // The decoder has limits of its own, and what we write we must be able to read.
        return Validate(data, message) is string problem ? throw new SchemaException(problem) : data;
    }

    private static AvroSchema AsAvro(ResolvedReference reference) => reference.Schema as AvroSchema
        ?? throw new SchemaException($"The reference \"{AvroText.Excerpt(reference.Name)}\" is not an Avro schema.");

    private static Dictionary<string, AvroType> TypesOf(AvroSchema[] references)
    {
        Dictionary<string, AvroType> types = [];
        HashSet<AvroSchema> seen = [];
        Queue<AvroSchema> unvisited = new(references.Where(seen.Add));
        while (unvisited.TryDequeue(out AvroSchema? schema))
        {
            if (seen.Count > SchemaLimits.References)
                throw new SchemaException($"The schema exceeds the limit of {SchemaLimits.References:N0} references.");
            foreach (AvroSchema next in schema._references.Where(seen.Add)) unvisited.Enqueue(next);
            foreach (AvroType type in schema._defined)
            {
                if (types.TryAdd(type.Name, type) || AvroPrinter.Outline(type) == AvroPrinter.Outline(types[type.Name])) continue;
                throw new SchemaException($"Two references define the type {type.Name} differently. Refer to one version of it.");
            }
        }

        return types;
    }

    private string PrintMeaning()
    {
        try
        {
            return AvroPrinter.PrintNormalized(_root);
        }
        catch (SchemaException)
        {
            return Normalized; // No client can send this schema with its references written out.
        }
    }

    private string Print(bool isSorted) => new AvroPrinter(mayDefine: _defined.ToHashSet().Contains, isSorted).Print(_root);
}
