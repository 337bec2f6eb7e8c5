using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>
/// Decides whether a record matches a filter. The filter is data, never code. Its buffers are reused, so a valid record costs no
/// allocation.
/// </summary>
/// <remarks>
/// A term is one comparison or one word to search for; the operator ~ means "contains". Bytes are compared in the format that the user has
/// chosen. If that is auto, or if the bytes do not fit it, the format is guessed from the bytes.
/// </remarks>
/// <param name="keyFormat">One of <see cref="ValueFormats.All"/>, or auto. Terms compare what this format shows.</param>
/// <param name="valueFormat">The same for values.</param>
internal sealed class RecordFilter(FilterCondition filter, string keyFormat = ValueFormats.Auto, string valueFormat = ValueFormats.Auto)
{
    /// <summary>All allowed forms, for help texts.</summary>
    public const string Forms =
        "words or \"some words\" anywhere in the record, key = x, header.NAME = x, or value.FIELD[0].FIELD = x for JSON and MessagePack. "
        + "Instead of = there are !=, ~ (contains), <, <=, > and >=. All terms must match, unless or, not and brackets say otherwise";

    private readonly ArrayBufferWriter<byte> _unpacked = new();
    private char[] _chars = new char[256];
    private List<Range>? _places; // Only while PlacesIn runs.

    public bool IsEmpty => filter is FilterAnd { Parts: [] };

    public bool Matches(in RecordView record) => Holds(filter, record);

    /// <summary>The byte ranges of all JSON values for which a term holds. The JSON may be cut off.</summary>
    public List<Range> PlacesIn(FilterTerm term, ReadOnlySpan<byte> json)
    {
        List<Range> places = [];
        _places = places;
        HoldsInJson(term, json); // Fills _places through ReportHit.
        _places = null;
        return places;
    }

    private bool Holds(FilterCondition condition, in RecordView record) => condition switch
    {
        FilterAnd all => !AnyPartGives(all.Parts, result: false, record),
        FilterOr any => AnyPartGives(any.Parts, result: true, record),
        FilterNot not => !Holds(not.Part, record),
        _ => HoldsInRecord((FilterTerm)condition, record),
    };

    private bool AnyPartGives(FilterCondition[] parts, bool result, in RecordView record)
    {
        foreach (FilterCondition part in parts)
        {
            if (Holds(part, record) == result) return true;
        }

        return false;
    }

    private bool HoldsInRecord(FilterTerm term, in RecordView record) => term.Subject switch
    {
        FilterSubject.Key => HoldsIn(term, record.Key, record.IsKeyNull, keyFormat),
        FilterSubject.Value => HoldsIn(term, record.Value, record.IsValueNull, valueFormat),
        FilterSubject.Header => HoldsInHeaders(term, record),
        _ => HoldsIn(term, record.Value, record.IsValueNull, valueFormat) || HoldsIn(term, record.Key, record.IsKeyNull, keyFormat)
            || HoldsInHeaders(term, record),
    };

    private bool HoldsInHeaders(FilterTerm term, in RecordView record)
    {
        foreach (RecordHeaderView header in record.Headers)
        {
            if (term.Subject == FilterSubject.Header && !header.Key.SequenceEqual(term.Path[0].Name)) continue;
            bool valueMatches = header.IsValueNull ? term.IsNull : !term.IsNull && HoldsAsGuessed(term, header.Value);
            if (valueMatches) return true;
            if (term.Subject == FilterSubject.Anything && Compare(term, ToChars(header.Key))) return true;
        }

        return false;
    }

    private bool HoldsIn(FilterTerm term, ReadOnlySpan<byte> bytes, bool isNull, string format)
    {
        if (isNull) return term.IsNull && term.Path.Length == 0;
        if (term.Path.Length > 0) return HoldsInFields(term, bytes);
        if (term.IsNull) return false;
        bool? asChosen = HoldsAsChosen(term, bytes, format);
        if (term.Operator != "~") return asChosen ?? HoldsAsGuessed(term, bytes);

        if (asChosen == true) return true;
        bool isInText = asChosen is null ? HoldsAsGuessed(term, bytes) : Compare(term, ToChars(bytes, term));
        if (isInText) return true;

        // A word may hide behind the escapes of JSON, or be a number of MessagePack.
        bool mayBeEncoded = bytes.Contains((byte)'\\') || MessagePackJson.IsLikely(bytes);
        return mayBeEncoded && HoldsInFields(term, bytes);
    }

    /// <summary>Compares the bytes as the chosen format shows them. Returns null if the caller must guess the format.</summary>
    private bool? HoldsAsChosen(FilterTerm term, ReadOnlySpan<byte> bytes, string format)
    {
        switch (format)
        {
            case ValueFormats.Auto: return null;
            case ValueFormats.Text: return Compare(term, ToChars(bytes));
            case ValueFormats.Hex when term.Bytes is { } wanted:
                return term.Operator == "~" ? bytes.IndexOf(wanted) >= 0 : SatisfiesOperator(term, bytes.SequenceCompareTo(wanted));
            case ValueFormats.Json when bytes is [(byte)'"', .., (byte)'"']:
                return HoldsInJson(term, bytes) || Compare(term, ToChars(bytes));
            case ValueFormats.MessagePack when !MessagePackJson.IsLikely(bytes):
                return MessagePackJson.TryConvert(bytes, _unpacked) ? HoldsInJson(term, _unpacked.WrittenSpan) : null;
            default:
                Span<byte> text = stackalloc byte[64];
                return ValueFormats.TryScalar(bytes, format, text, out int length) ? Compare(term, ToChars(text[..length])) : null;
        }
    }

    /// <summary>Compares bytes that are not text as a number or UUID if their length fits, or else as hex. Falls back to text.</summary>
    private bool HoldsAsGuessed(FilterTerm term, ReadOnlySpan<byte> bytes)
    {
        Span<byte> text = stackalloc byte[64];
        bytes = ValueFormats.WithoutPrefix(bytes);
        string? format = ValueFormats.FormatByLength(bytes);
        if (format is not null && !ValueFormats.IsText(bytes) && ValueFormats.TryScalar(bytes, format, text, out int length))
            return Compare(term, ToChars(text[..length])) || (term.Operator == "~" && Compare(term, ToChars(bytes)));
        bool isHex = term is { Operator: "=", Bytes: { } wanted } && bytes.SequenceEqual(wanted) && !ValueFormats.IsText(bytes);
        return isHex || Compare(term, ToChars(bytes, term));
    }

    private bool HoldsInFields(FilterTerm term, ReadOnlySpan<byte> bytes) =>
        FieldReader.JsonOf(bytes, _unpacked) is { IsEmpty: false } json && HoldsInJson(term, json);

    private bool HoldsInJson(FilterTerm term, ReadOnlySpan<byte> bytes)
    {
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

    /// <summary>
    /// Follows the term's path from the reader's current value. In an array, any element may match, unless the path names an index. If the
    /// path ends at an object or array, any value within it may match.
    /// </summary>
    /// <param name="depth">How many steps of the term's path lead here.</param>
    private bool HoldsBelow(FilterTerm term, ref Utf8JsonReader json, int depth)
    {
        bool isAtPathEnd = depth == term.Path.Length;
        switch (json.TokenType)
        {
            case JsonTokenType.StartArray:
                bool hasIndex = !isAtPathEnd && term.Path[depth].Name is null;
                for (int i = 0; json.Read() && json.TokenType != JsonTokenType.EndArray; i++)
                {
                    if (hasIndex && i != term.Path[depth].Index) json.Skip();
                    else if (HoldsBelow(term, ref json, hasIndex ? depth + 1 : depth)) return true;
                }

                return false;
            case JsonTokenType.StartObject:
                while (json.Read() && json.TokenType != JsonTokenType.EndObject)
                {
                    bool isWanted = isAtPathEnd || (term.Path[depth].Name is { } name && json.ValueTextEquals(name));
                    json.Read();
                    if (!isWanted) json.Skip();
                    else if (HoldsBelow(term, ref json, isAtPathEnd ? depth : depth + 1)) return true;
                }

                return false;
            case JsonTokenType.Null:
                return isAtPathEnd && term.IsNull && ReportHit(ref json);
            case JsonTokenType.String:
                Span<char> chars = CharBuffer(json.ValueSpan.Length);
                return isAtPathEnd && !term.IsNull && Compare(term, chars[..json.CopyString(chars)]) && ReportHit(ref json);
            default:
                return isAtPathEnd && Compare(term, ToChars(json.ValueSpan)) && ReportHit(ref json);
        }
    }

    /// <summary>
    /// Returns true to end the search. During <see cref="PlacesIn"/>, stores the value's range instead, and returns false to find more.
    /// </summary>
    private bool ReportHit(ref Utf8JsonReader json)
    {
        _places?.Add((int)json.TokenStartIndex..(int)json.BytesConsumed);
        return _places is null;
    }

    /// <summary>Compares two numbers by their values, and other texts letter by letter. Only ~ ignores case.</summary>
    public static bool Compare(FilterTerm term, ReadOnlySpan<char> found)
    {
        if (term.Operator == "~") return found.Contains(term.Text, StringComparison.OrdinalIgnoreCase);
        bool isNumber = decimal.TryParse(term.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal wanted) && !term.IsQuoted;
        int order;
        if (isNumber && decimal.TryParse(found, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal number))
            order = number.CompareTo(wanted);
        else if (isNumber && term.Operator[0] is '<' or '>') return false;
        else order = found.SequenceCompareTo(term.Text);
        return SatisfiesOperator(term, order);
    }

    /// <param name="order">Below 0 if the record's value is less than the term's text.</param>
    private static bool SatisfiesOperator(FilterTerm term, int order) => term.Operator switch
    {
        "<" => order < 0,
        "<=" => order <= 0,
        ">" => order > 0,
        ">=" => order >= 0,
        _ => order == 0,
    };

    private ReadOnlySpan<char> ToChars(scoped ReadOnlySpan<byte> bytes)
    {
        Span<char> chars = CharBuffer(bytes.Length);
        return chars[..Encoding.UTF8.GetChars(bytes, chars)];
    }

    /// <summary>Decoding bytes that are not UTF-8 is slow. For a term in ASCII it is enough to take each byte as a letter.</summary>
    private ReadOnlySpan<char> ToChars(scoped ReadOnlySpan<byte> bytes, FilterTerm term)
    {
        if (Utf8.IsValid(bytes) || !Ascii.IsValid(term.Text)) return ToChars(bytes);
        Span<char> chars = CharBuffer(bytes.Length);
        return chars[..Encoding.Latin1.GetChars(bytes, chars)];
    }

    private Span<char> CharBuffer(int length)
    {
        if (_chars.Length < length) _chars = new char[Math.Max(length, 2 * _chars.Length)];
        return _chars;
    }
}
