using System.Text;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>What a key of _schemas means. Registries have spelled the same key with different bytes.</summary>
/// <param name="Subject">Empty for the whole registry. For <see cref="Context"/>, the context.</param>
internal readonly record struct RecordKey(string Type, string Subject, int Version = 0)
{
    public const string Schema = "SCHEMA";
    public const string Config = "CONFIG";
    public const string Mode = "MODE";
    public const string DeleteSubject = "DELETE_SUBJECT";
    public const string ClearSubject = "CLEAR_SUBJECT";
    public const string Context = "CONTEXT";

    /// <summary>Other registries skip this type. With a context as its subject, the record holds the highest id ever given there.</summary>
    public const string Noop = "NOOP";

    public static RecordKey Read(byte[] bytes)
    {
        JsonElement json = JsonFields.ParseObject(bytes);
        string type = json.TextField("keytype") ?? "";
        string subject = json.TextField(type == Context ? "context" : "subject") ?? "";
        return new RecordKey(type, SubjectName.Qualify(subject), type == Schema ? json.NumberField("version") ?? 0 : 0);
    }

    /// <summary>The bytes that Confluent's registry writes today. It escapes no more than JSON demands.</summary>
    public byte[] ToBytes()
    {
        string subject = Subject.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal);
        if (subject.AsSpan().ContainsAnyInRange('\0', '\u001F'))
            subject = string.Concat(subject.Select(letter => letter < ' ' ? $"\\u{(int)letter:X4}" : $"{letter}"));
        return Encoding.UTF8.GetBytes(Type switch
        {
            Schema => $$"""{"keytype":"SCHEMA","subject":"{{subject}}","version":{{Version}},"magic":1}""",
            Context => $$"""{"keytype":"CONTEXT","tenant":"default","context":"{{subject}}","magic":0}""",
            _ when subject is "" => $$"""{"keytype":"{{Type}}","magic":0}""",
            _ => $$"""{"keytype":"{{Type}}","subject":"{{subject}}","magic":0}""",
        });
    }
}
