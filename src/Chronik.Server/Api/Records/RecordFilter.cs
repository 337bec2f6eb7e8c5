using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Server.Api;

/// <summary>
/// Decides whether a record matches all terms of a filter. The filter is data, never code. Its buffers are reused, so a valid
/// record costs no allocation.
/// </summary>
internal sealed class RecordFilter(IReadOnlyList<FilterTerm> terms)
{
    /// <summary>All allowed forms, for help texts.</summary>
    public const string Forms =
        "words or \"some words\" anywhere in the record, key = x, header.NAME = x, or value.FIELD.FIELD = x for JSON and MessagePack. "
        + "Instead of = there are !=, ~ (contains), <, <=, > and >=. All terms must match";

    private const int UnpackedBytesMax = 64 << 20;

    private readonly ArrayBufferWriter<byte> _unpacked = new();
    private char[] _letters = new char[256];

    public bool IsEmpty => terms.Count == 0;

    public bool Matches(in RecordView record)
    {
        for (int i = 0; i < terms.Count; i++)
        {
            FilterTerm term = terms[i];
            bool isFound = term.Subject switch
            {
                FilterSubject.Key => Holds(term, record.Key, record.IsKeyNull),
                FilterSubject.Value => Holds(term, record.Value, record.IsValueNull),
                FilterSubject.Header => HoldsInHeaders(term, record),
                _ => Holds(term, record.Value, record.IsValueNull) || Holds(term, record.Key, record.IsKeyNull)
                    || HoldsInHeaders(term, record),
            };

            // A term with != looks for the same as one with =, and must not find it.
            if (isFound == (term.Operator == "!=")) return false;
        }

        return true;
    }

    private bool HoldsInHeaders(FilterTerm term, in RecordView record)
    {
        foreach (RecordHeaderView header in record.Headers)
        {
            if (term.Subject == FilterSubject.Header && !header.Key.SequenceEqual(term.Path[0])) continue;
            if (header.IsValueNull ? term.IsNull : HoldsForBytes(term, header.Value)) return true;
            if (term.Subject == FilterSubject.Anything && Compare(term, Letters(header.Key))) return true;
        }

        return false;
    }

    private bool Holds(FilterTerm term, ReadOnlySpan<byte> bytes, bool isNull)
    {
        if (isNull) return term.IsNull && term.Path.Length == 0;
        if (term.Path.Length > 0) return HoldsInFields(term, bytes);

        // A word may hide behind the escapes of JSON, or be a number of MessagePack.
        return HoldsForBytes(term, bytes)
            || (term.Operator == "~" && (bytes.Contains((byte)'\\') || MessagePackJson.IsLikely(bytes)) && HoldsInFields(term, bytes));
    }

    private bool HoldsForBytes(FilterTerm term, ReadOnlySpan<byte> bytes)
    {
        if (term.IsNull) return false;
        Span<byte> text = stackalloc byte[64];
        string? format = ValueFormats.FormatByLength(bytes);
        if (format is null || ValueFormats.IsText(bytes) || !ValueFormats.TryScalar(bytes, format, text, out int length))
            return Compare(term, Letters(bytes, term));
        return Compare(term, Letters(text[..length])) || (term.Operator == "~" && Compare(term, Letters(bytes)));
    }

    private bool HoldsInFields(FilterTerm term, ReadOnlySpan<byte> bytes)
    {
        if (MessagePackJson.IsLikely(bytes) && MessagePackJson.TryConvert(bytes, _unpacked, UnpackedBytesMax))
            bytes = _unpacked.WrittenSpan;
        if (!ValueFormats.IsLikelyJson(bytes)) return false;
        try
        {
            Utf8JsonReader json = new(bytes);
            return json.Read() && HoldsBelow(term, ref json, 0);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false; // The bytes only begin like JSON.
        }
    }

    /// <summary>Looks at the reader's value. Any element of an array counts, and anything inside the last field.</summary>
    /// <param name="depth">How many names of the term's path lead here.</param>
    private bool HoldsBelow(FilterTerm term, ref Utf8JsonReader json, int depth)
    {
        bool isThere = depth == term.Path.Length;
        switch (json.TokenType)
        {
            case JsonTokenType.StartArray:
                while (json.Read() && json.TokenType != JsonTokenType.EndArray)
                {
                    if (HoldsBelow(term, ref json, depth)) return true;
                }

                return false;
            case JsonTokenType.StartObject:
                while (json.Read() && json.TokenType != JsonTokenType.EndObject)
                {
                    bool isWanted = isThere || json.ValueTextEquals(term.Path[depth]);
                    json.Read();
                    if (!isWanted) json.Skip();
                    else if (HoldsBelow(term, ref json, isThere ? depth : depth + 1)) return true;
                }

                return false;
            case JsonTokenType.Null:
                return isThere && term.IsNull;
            case JsonTokenType.String:
                Span<char> letters = Room(json.ValueSpan.Length);
                return isThere && !term.IsNull && Compare(term, letters[..json.CopyString(letters)]);
            default:
                return isThere && Compare(term, Letters(json.ValueSpan));
        }
    }

    /// <summary>Compares two numbers by their values, and other texts letter by letter. Only ~ ignores case.</summary>
    private static bool Compare(FilterTerm term, ReadOnlySpan<char> found)
    {
        if (term.Operator == "~") return found.Contains(term.Text, StringComparison.OrdinalIgnoreCase);
        bool isNumber = decimal.TryParse(term.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal wanted);
        int order;
        if (isNumber && decimal.TryParse(found, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal number))
            order = number.CompareTo(wanted);
        else if (isNumber && term.Operator[0] is '<' or '>') return false;
        else order = found.SequenceCompareTo(term.Text);
        return term.Operator switch
        {
            "<" => order < 0,
            "<=" => order <= 0,
            ">" => order > 0,
            ">=" => order >= 0,
            _ => order == 0,
        };
    }

    private ReadOnlySpan<char> Letters(scoped ReadOnlySpan<byte> bytes)
    {
        Span<char> letters = Room(bytes.Length);
        return letters[..Encoding.UTF8.GetChars(bytes, letters)];
    }

    /// <summary>Decoding bytes that are not UTF-8 is slow. For a term in ASCII it is enough to take each byte as a letter.</summary>
    private ReadOnlySpan<char> Letters(scoped ReadOnlySpan<byte> bytes, FilterTerm term)
    {
        if (Utf8.IsValid(bytes) || !Ascii.IsValid(term.Text)) return Letters(bytes);
        Span<char> letters = Room(bytes.Length);
        return letters[..Encoding.Latin1.GetChars(bytes, letters)];
    }

    private Span<char> Room(int length) =>
        _letters.Length >= length ? _letters : _letters = new char[Math.Max(length, 2 * _letters.Length)];
}
