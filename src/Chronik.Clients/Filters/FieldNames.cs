using System.Buffers;
using System.Text;
using System.Text.Json;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Clients;

/// <summary>Collects the names of fields and headers from some records, as a filter spells them. Only a new name allocates.</summary>
internal sealed class FieldNames
{
    private const int NamesMax = 300;
    private const int NameBytesMax = 120;
    private const int FirstRecords = 200;
    private const int SampleInterval = 61; // A prime, so that records that take turns all get into the sample.
    private const int ShortName = 3; // Any two such names count as similar, so their first letters must agree.

    private static readonly SearchValues<byte> Plain =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-@"u8);

    private readonly HashSet<string> _known = new(StringComparer.Ordinal);
    private readonly List<string> _names = [];
    private readonly ArrayBufferWriter<byte> _unpacked = new();
    private readonly byte[] _path = new byte[NameBytesMax];
    private long _records;

    /// <summary>In the order in which they were first seen.</summary>
    public IReadOnlyList<string> All => _names;

    public void Sample(in RecordView record)
    {
        _records++;
        if (_records > FirstRecords && _records % SampleInterval != 0) return;
        foreach (RecordHeaderView header in record.Headers) Add(Append(Begin("header"u8), header.Key, isHeader: true));
        AddFields(record.Value, Begin([]));
        AddFields(record.Key, Begin("key"u8));
    }

    /// <summary>The name that the user may have meant; null if none is similar.</summary>
    public string? NearestTo(RecordField field)
    {
        string[] steps = [.. field.Path.Where(step => step.Name is not null).Select(step => Encoding.UTF8.GetString(step.Name!))];
        if (steps.Length == 0) return null;
        string root = field.Subject switch { FilterSubject.Key => "key.", FilterSubject.Header => "header.", _ => "" };
        string wanted = (root + string.Join('.', steps)).ToUpperInvariant();
        Dictionary<string, string> names = [];
        foreach (string name in _names) names.TryAdd(WithDots(name).ToUpperInvariant(), name);
        IEnumerable<string> similar = names.Keys.Where(name => wanted.Length > ShortName || wanted.StartsWith(name[0]));
        string? nearest = EndingIn(wanted) ?? Nearest.To(wanted, similar) ?? EndingIn(steps[^1].ToUpperInvariant());
        return nearest is null ? null : names[nearest];

        string? EndingIn(string end) =>
            names.Keys.Where(name => $".{name}".EndsWith($".{end}", StringComparison.Ordinal)).MinBy(name => name.Length);
    }

    /// <summary>The steps of a name, without its brackets and without the root of values.</summary>
    private static string WithDots(string name)
    {
        string steps = name.Replace("[\"", ".", StringComparison.Ordinal).Replace("\"]", "", StringComparison.Ordinal);
        if (steps.StartsWith("value.", StringComparison.Ordinal)) return steps["value.".Length..];
        return name[0] == '[' ? steps[1..] : steps;
    }

    private int Begin(ReadOnlySpan<byte> root)
    {
        root.CopyTo(_path);
        return root.Length;
    }

    private void AddFields(ReadOnlySpan<byte> bytes, int length)
    {
        if (FieldReader.JsonOf(bytes, _unpacked) is not { IsEmpty: false } text) return;
        Utf8JsonReader json = new(text);
        try
        {
            if (json.Read()) AddBelow(ref json, length);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The bytes only begin like JSON.
        }
    }

    /// <param name="length">How many bytes of the path lead here.</param>
    private void AddBelow(ref Utf8JsonReader json, int length)
    {
        if (json.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray)) return;
        Span<byte> name = stackalloc byte[NameBytesMax];
        while (json.Read() && json.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            int below = length;
            if (json.TokenType == JsonTokenType.PropertyName)
            {
                below = json.ValueSpan.Length > name.Length ? -1 : Append(length, name[..json.CopyString(name)], isHeader: false);
                Add(below);
                json.Read();
            }

            if (below < 0) json.Skip();
            else AddBelow(ref json, below);
        }
    }

    /// <summary>Adds a step to the path. Returns the new length; -1 if it is too long, or has letters that would break a message.</summary>
    private int Append(int length, ReadOnlySpan<byte> name, bool isHeader)
    {
        if (name.IsEmpty || name.ContainsAny("\"`\t\r\n"u8) || !ValueFormats.IsText(name)) return -1;
        bool isRootWord = name.SequenceEqual("key"u8) || name.SequenceEqual("value"u8)
            || name.SequenceEqual("header"u8) || name.SequenceEqual("headers"u8);
        if (length == 0 && isRootWord) length = Begin("value"u8);
        bool isPlain = true;
        foreach (byte letter in name) isPlain &= Plain.Contains(letter) || (isHeader && letter == '.');
        ReadOnlySpan<byte> dot = length > 0 ? "."u8 : ""u8;
        ReadOnlySpan<byte> before = isPlain ? dot : "[\""u8;
        ReadOnlySpan<byte> after = isPlain ? ""u8 : "\"]"u8;
        int end = length + before.Length + name.Length + after.Length;
        if (end > _path.Length) return -1;
        before.CopyTo(_path.AsSpan(length));
        name.CopyTo(_path.AsSpan(length + before.Length));
        after.CopyTo(_path.AsSpan(end - after.Length));
        return end;
    }

    private void Add(int length)
    {
        if (length < 0 || _names.Count == NamesMax) return;
        Span<char> letters = stackalloc char[NameBytesMax];
        ReadOnlySpan<char> name = letters[..Encoding.UTF8.GetChars(_path.AsSpan(0, length), letters)];
        if (_known.GetAlternateLookup<ReadOnlySpan<char>>().Add(name)) _names.Add(name.ToString());
    }
}
