using System.Text;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>A .proto file in the syntax proto2 or proto3.</summary>
/// <remarks>
/// A record names its message by a path of indexes. Clients differ in whether they count map entries, so a path has a usual meaning and may
/// have one other; see <see cref="ProtoPaths"/>.
/// </remarks>
internal sealed class ProtobufSchema : ParsedSchema
{
    private readonly ProtoFile _file;

    /// <summary>Held weakly: the table of names grows with the imports, and the cache does not count that memory for this schema.</summary>
    private readonly WeakReference<ProtoNames?> _names = new(null);

    /// <summary>The file in which message paths are resolved: this one or, if it declares nothing, its only public import.</summary>
    private readonly ProtoFile _messageFile;

    private ProtobufSchema(ProtoFile file, Dictionary<string, ProtoFile> references)
    {
        ProtoNames names = ProtoLinker.Link(file, references);
        file.Nodes.ForEach(new ProtoOptions(names).Interpret);
        Canonical = new ProtoPrinter(names, normalize: false).Print(file);
        _file = file;
        _messageFile = file.Members.Count == 0 && file.PublicImports.ToArray() is [ProtoFile only] ? only : file;
    }

    public override SchemaType Type => SchemaType.Protobuf;

    public override string Canonical { get; }

    public override IEnumerable<string> TopLevelFields =>
        _messageFile.Messages.SelectMany(message => message.ByNumber.Values).Select(member => member.Name);

    public override string Normalized => field ??= Normalize();

    /// <summary>For a descriptor, the canonical text of the file that it was probably compiled from.</summary>
    private string? Source { get; init; }

    /// <param name="text">The text of a .proto file, or a FileDescriptorProto in base64.</param>
    /// <exception cref="SchemaException">The schema is invalid.</exception>
    public static ProtobufSchema Parse(string text, IReadOnlyList<ResolvedReference> references)
    {
        if (Encoding.UTF8.GetByteCount(text) > SchemaLimits.SchemaBytes)
            throw new SchemaException($"The schema is larger than the limit of {SchemaLimits.SchemaBytes} bytes.");
        if (Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) != text) throw new SchemaException("The schema is not valid Unicode.");
        Dictionary<string, ProtoFile> files = [];
        foreach ((string name, ParsedSchema schema) in references)
            files[name] = (schema as ProtobufSchema)?._file ?? throw new SchemaException($"The reference '{name}' is no Protobuf schema.");
        if (!text.Contains('\n')) text = text.Replace('\r', '\n'); // Error messages count lines by LF.
        if (ReadDescriptor(text) is not { } descriptor) return new ProtobufSchema(ProtoParser.Parse(text), files);
        string source = new ProtobufSchema(descriptor, files).Canonical;

        // The sender of a descriptor counts map entries as messages. Java's readers do so only if the text spells them out.
        foreach (ProtoMessage message in descriptor.Nodes.OfType<ProtoMessage>()) message.IsSpelledOut = message.IsMapEntry;
        text = new ProtoPrinter(new ProtoNames(descriptor), normalize: false).Print(descriptor);

        // The registry stores text, so a descriptor is valid only if its text is.
        return new ProtobufSchema(ProtoParser.Parse(text), files) { Source = source };
    }

    public override bool IsSpellingOf(ParsedSchema stored) => stored.Canonical == Source;

    public override string? InFormat(string format) =>
        format == "serialized" ? Convert.ToBase64String(ProtoDescriptorWriter.Write(_file, new ProtoNames(_file))) : null;

    public override IReadOnlyList<Incompatibility> ProblemsReading(ParsedSchema writer, Comparison comparison) =>
        new ProtoComparison(comparison).Compare(_file, ((ProtobufSchema)writer)._file);

    public override int[]? FindMessage(string name)
    {
        List<ProtoMessage> all = [.. _messageFile.Nodes.OfType<ProtoMessage>().Where(message => !message.IsMapEntry)];
        ProtoMessage? found = all.Find(message => message.FullName == name.TrimStart('.'))
            ?? all.Find(message => message.LocalName == name)
            ?? all.Find(message => message.Name == name);
        Stack<int> path = [];
        while (found?.Parent is ProtoScope parent)
        {
            path.Push(parent.Messages.IndexOf(found));
            found = parent as ProtoMessage;
        }

        return path.Count == 0 ? null : [.. path];
    }

    public override bool HasMessage(ReadOnlySpan<int> message) => UsualMessageAt(message) is not null;

    public override string? Validate(ReadOnlySpan<byte> data, ReadOnlySpan<int> message)
    {
        (ProtoMessage? usual, ProtoMessage? other) = ProtoPaths.FindMessages(_messageFile, message);
        if (usual is null) return NoMessage(message);
        if (ProtoValidator.Validate(usual, data) is not { } problem) return null;
        bool fitsOther = other is not null && ProtoValidator.Validate(other, data) is null;
        return fitsOther ? null : problem;
    }

    public override string? DecodingWarning(ReadOnlySpan<byte> data, ReadOnlySpan<int> message)
    {
        if (Fitting(data, message) is not [var shown, var other]) return null;
        return $"{shown.LocalName} is shown, but the sender may have meant {other.LocalName}: "
            + "clients count messages after a map differently.";
    }

    public override void Decode(ReadOnlySpan<byte> data, ReadOnlySpan<int> message, Utf8JsonWriter json)
    {
        if (data.Length > SchemaLimits.DecodedBytes)
            throw new SchemaException($"The data is larger than the limit of {SchemaLimits.DecodedBytes} bytes for JSON.");
        if (Validate(data, message) is { } problem) throw new SchemaException(problem);
        try
        {
            new ProtoDecoder(json, new(Names)).DecodeMessage(Fitting(data, message)[0], new ProtoData(new ProtoValue(0, data.ToArray())));
        }
        catch (InvalidOperationException) when (json.CurrentDepth >= json.Options.MaxDepth)
        {
            throw new SchemaException($"The JSON is deeper than the limit of {json.Options.MaxDepth} levels.");
        }
    }

    public override byte[] Encode(JsonElement value, ReadOnlySpan<int> message) =>
        new ProtoEncoder(new(Names)).Encode(UsualMessageAt(message) ?? throw new SchemaException(NoMessage(message)), value);

    /// <summary>Null if the text is not base64. A .proto text is never base64, because it has semicolons or braces.</summary>
    private static ProtoFile? ReadDescriptor(string text)
    {
        byte[] bytes = new byte[text.Length];
        if (!Convert.TryFromBase64String(text, bytes, out int length) || length == 0) return null;
        try
        {
            return ProtoDescriptorReader.Read(bytes.AsMemory(0, length));
        }
        catch (SchemaException problem)
        {
            throw new SchemaException($"The schema is neither .proto text nor a usable descriptor in base64. {problem.Message}");
        }
    }

    private ProtoNames Names()
    {
        if (_names.TryGetTarget(out ProtoNames? names)) return names;
        names = new ProtoNames(_file);
        _names.SetTarget(names);
        return names;
    }

    private string Normalize()
    {
        try
        {
            return new ProtoPrinter(new ProtoNames(_file), normalize: true).Print(_file);
        }
        catch (SchemaException)
        {
            // Full names have made the text too large to be parsed again.
            return Canonical;
        }
    }

    private static string NoMessage(ReadOnlySpan<int> path) =>
        $"The schema has no message at the path [{string.Join(", ", path.ToArray())}].";

    private ProtoMessage? UsualMessageAt(ReadOnlySpan<int> path) => ProtoPaths.FindMessages(_messageFile, path).Usual;

    private ProtoMessage[] Fitting(ReadOnlySpan<byte> validData, ReadOnlySpan<int> path) =>
        ProtoPaths.FindMessages(_messageFile, path) is ({ } usual, { } other)
            ? ProtoPaths.MessagesThatFit(usual, other, validData.ToArray())
            : [UsualMessageAt(path)!];
}
