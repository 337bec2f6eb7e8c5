using System.Buffers;
using System.Text;
using System.Text.Json;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Collects the names of fields and headers from some records, as a filter spells them. Only a new name allocates.</summary>
/// <remarks>
/// A name is a path of steps, such as <c>key.customer["first name"]</c>. It is built in the buffer <c>_path</c>. The methods pass on how
/// many bytes of that buffer are in use, or -1 for a name that is left out.
/// </remarks>
internal sealed class FieldNames
{
    private const int NamesMax = 300;
    private const int NameBytesMax = 120;
    private const int RecordsBeforeSampling = 200;
    private const int SampleInterval = 61; // A prime, so that kinds of records that alternate all get into the sample.
    private const int ShortNameLength = 3; // All names this short are few edits apart, so their first letters must agree, too.

    private static readonly SearchValues<byte> PlainLetters =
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
        if (_records > RecordsBeforeSampling && _records % SampleInterval != 0) return;
        foreach (RecordHeaderView header in record.Headers)
            RememberPath(AppendStep(StartPath("header"u8), header.Key, isHeader: true));
        AddFields(record.Value, StartPath([]));
        AddFields(record.Key, StartPath("key"u8));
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
        IEnumerable<string> similar = names.Keys.Where(name => wanted.Length > ShortNameLength || wanted.StartsWith(name[0]));
        // Prefers a name that ends with the whole path, then a similar spelling, then a name with the same last step.
        string? nearest = EndingIn(wanted) ?? Nearest.To(wanted, similar) ?? EndingIn(steps[^1].ToUpperInvariant());
        return nearest is null ? null : names[nearest];

        string? EndingIn(string end) =>
            names.Keys.Where(name => $".{name}".EndsWith($".{end}", StringComparison.Ordinal)).MinBy(name => name.Length);
    }

    /// <summary>Joins a name's steps with dots, and drops a leading "value.": <c>value.key["a b"]</c> becomes <c>key.a b</c>.</summary>
    private static string WithDots(string name)
    {
        string steps = name.Replace("[\"", ".", StringComparison.Ordinal).Replace("\"]", "", StringComparison.Ordinal);
        if (steps.StartsWith("value.", StringComparison.Ordinal)) return steps["value.".Length..];
        return name[0] == '[' ? steps[1..] : steps;
    }

    private int StartPath(ReadOnlySpan<byte> root)
    {
        root.CopyTo(_path);
        return root.Length;
    }

    private void AddFields(ReadOnlySpan<byte> bytes, int pathLength)
    {
        if (FieldReader.JsonOf(bytes, _unpacked) is not { IsEmpty: false } text) return;
        Utf8JsonReader json = new(text);
        try
        {
            if (json.Read()) AddBelow(ref json, pathLength);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The bytes only begin like JSON.
        }
    }

    /// <param name="pathLength">How many bytes of the path lead here.</param>
    private void AddBelow(ref Utf8JsonReader json, int pathLength)
    {
        if (json.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray)) return;
        Span<byte> name = stackalloc byte[NameBytesMax];
        while (json.Read() && json.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            int childPathLength = pathLength;
            if (json.TokenType == JsonTokenType.PropertyName)
            {
                childPathLength = json.ValueSpan.Length > name.Length
                    ? -1
                    : AppendStep(pathLength, name[..json.CopyString(name)], isHeader: false);
                RememberPath(childPathLength);
                json.Read();
            }

            if (childPathLength < 0) json.Skip();
            else AddBelow(ref json, childPathLength);
        }
    }

    /// <summary>Adds a step to the path. Returns the new length; -1 if it is too long, or has letters that would break a message.</summary>
    private int AppendStep(int pathLength, ReadOnlySpan<byte> name, bool isHeader)
    {
        if (name.IsEmpty || name.ContainsAny("\"`\t\r\n"u8) || !ValueFormats.IsText(name)) return -1;
        // A value's field that is named "key" must be spelled value.key, because a filter would take it for the record's key.
        bool isRootWord = name.SequenceEqual("key"u8) || name.SequenceEqual("value"u8)
            || name.SequenceEqual("header"u8) || name.SequenceEqual("headers"u8);
        if (pathLength == 0 && isRootWord) pathLength = StartPath("value"u8);
        bool isPlain = true;
        foreach (byte letter in name) isPlain &= PlainLetters.Contains(letter) || (isHeader && letter == '.');
        ReadOnlySpan<byte> dot = pathLength > 0 ? "."u8 : ""u8;
        ReadOnlySpan<byte> before = isPlain ? dot : "[\""u8;
        ReadOnlySpan<byte> after = isPlain ? ""u8 : "\"]"u8;
        int end = pathLength + before.Length + name.Length + after.Length;
        if (end > _path.Length) return -1;
        before.CopyTo(_path.AsSpan(pathLength));
        name.CopyTo(_path.AsSpan(pathLength + before.Length));
        after.CopyTo(_path.AsSpan(end - after.Length));
        return end;
    }

    private void RememberPath(int pathLength)
    {
        if (pathLength < 0 || _names.Count == NamesMax) return;
        Span<char> letters = stackalloc char[NameBytesMax];
        ReadOnlySpan<char> name = letters[..Encoding.UTF8.GetChars(_path.AsSpan(0, pathLength), letters)];
        if (_known.GetAlternateLookup<ReadOnlySpan<char>>().Add(name)) _names.Add(name.ToString());
    }
}
