using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Chronik.Schemas;

/// <summary>How JSON shows a message. A wrapper is shown as its only field.</summary>
internal enum ProtoJsonForm { Object, Wrapper, Value, Any, Timestamp, Duration, FieldMask, Decimal }

/// <summary>The JSON of Google's well-known types, and of Confluent's decimal.</summary>
internal static class ProtoJsonForms
{
    // Protobuf's limits, in seconds: 10,000 years for a duration, and the years 1 to 9999 for a timestamp.
    private const long MaxDurationSeconds = 315_576_000_000;
    private const long MinTimestamp = -62_135_596_800;
    private const long MaxTimestamp = 253_402_300_799;
    private const int NanosPerSecond = 1_000_000_000;

    // Field numbers: of Timestamp and Duration, of FieldMask, and of Decimal.
    private const int SecondsField = 1;
    private const int NanosField = 2;
    private const int PathsField = 1;
    private const int UnscaledField = 1;
    private const int ScaleField = 3;

    private static readonly CultureInfo Culture = CultureInfo.InvariantCulture;
    private static readonly Regex Timestamp = new(@"^([0-9T:-]{19})(?:\.([0-9]{1,9}))?(Z|[+-][0-9:]{5})\z");
    private static readonly Regex Duration = new(@"^(-?[0-9]{1,12})(?:\.([0-9]{1,9}))?s\z");

    /// <summary>The fields count as well as the name, because any schema can declare a message with such a name.</summary>
    public static ProtoJsonForm Of(ProtoMessage type)
    {
        if (type.Parent is not ProtoFile { Name: "google.protobuf" or "confluent.type", IsProto3: true }) return ProtoJsonForm.Object;
        string fields = string.Join(' ', type.Fields.Select(field => $"{field.Number}:{field.Type}{(field.IsRepeated ? "[]" : "")}"));
        return (type.Name, fields) switch
        {
            ("Decimal", "1:Bytes 2:UInt32 3:Int32") => ProtoJsonForm.Decimal,
            _ when type.Root.Name != "google.protobuf" => ProtoJsonForm.Object,
            ("Timestamp", "1:Int64 2:Int32") => ProtoJsonForm.Timestamp,
            ("Duration", "1:Int64 2:Int32") => ProtoJsonForm.Duration,
            ("FieldMask", "1:String[]") => ProtoJsonForm.FieldMask,
            ("Any", "1:String 2:Bytes") => ProtoJsonForm.Any,
            ("Value", "1:Enum 2:Double 3:String 4:Bool 5:Message 6:Message") => ProtoJsonForm.Value,
            ("Struct" or "ListValue", "1:Message[]") => ProtoJsonForm.Wrapper,
            _ when type.Fields is [{ NamedType: null } only] && type.Name == $"{only.Type}Value" => ProtoJsonForm.Wrapper,
            _ => ProtoJsonForm.Object,
        };
    }

    /// <summary>The message that an Any names; null if the schema does not know it.</summary>
    public static ProtoMessage? FindPackedType(string url, ProtoNames names) =>
        names.Find(url[(url.LastIndexOf('/') + 1)..], null) as ProtoMessage;

    /// <summary>The string for a message; null if its type or its value has none.</summary>
    public static string? Format(ProtoJsonForm form, ProtoData data) => form switch
    {
        ProtoJsonForm.Timestamp => FormatTimestamp(seconds: (long)data[SecondsField].Bits, nanos: (int)data[NanosField].Bits),
        ProtoJsonForm.Duration => FormatDuration(seconds: (long)data[SecondsField].Bits, nanos: (int)data[NanosField].Bits),
        ProtoJsonForm.FieldMask => FormatPaths([.. data.All(PathsField).Select(path => path.Text)]),
        _ => null,
    };

    /// <summary>The reverse of <see cref="Format"/>; null if the text is invalid.</summary>
    public static ProtoWriter? Parse(ProtoJsonForm form, string text)
    {
        if (form == ProtoJsonForm.FieldMask)
            return ParsePaths(text).Aggregate(new ProtoWriter(), (writer, path) => writer.Text(PathsField, path));
        if (form == ProtoJsonForm.Duration && Duration.Match(text) is { Success: true } duration)
        {
            long seconds = long.Parse(duration.Groups[1].Value, Culture);
            int nanos = text[0] == '-' ? -Nanos(duration) : Nanos(duration);
            return Math.Abs(seconds) <= MaxDurationSeconds ? Time(seconds, nanos) : null;
        }

        if (form != ProtoJsonForm.Timestamp || Timestamp.Match(text) is not { Success: true } match) return null;
        // $1$3 is the timestamp without its fraction, which is read separately because .NET has no nanoseconds.
        bool isValid =
            DateTimeOffset.TryParseExact(match.Result("$1$3"), "yyyy-MM-ddTHH:mm:ssK", Culture, default, out DateTimeOffset time);
        return isValid ? Time(time.ToUnixTimeSeconds(), Nanos(match)) : null;
    }

    /// <summary>The exact number; null if it is too long, or has a negative scale.</summary>
    public static JsonElement? FormatDecimal(ProtoData data) =>
        data[UnscaledField].Bytes.Length <= AvroDecimal.BytesMax && data[ScaleField].Bits <= AvroDecimal.PrecisionMax
            ? JsonElement.Parse(
                new AvroDecimal(AvroDecimal.PrecisionMax, (int)data[ScaleField].Bits).Format(data[UnscaledField].Bytes.Span))
            : null;

    /// <summary>The digits after the point give the scale. Null if the text is no such number.</summary>
    public static ProtoWriter? ParseDecimal(string text)
    {
        int scale = text.SkipWhile(letter => letter != '.').Skip(1).TakeWhile(char.IsAsciiDigit).Count();
        byte[]? unscaled = new AvroDecimal(AvroDecimal.PrecisionMax, scale).Parse(text, size: null);
        return unscaled is null ? null : new ProtoWriter().Bytes(UnscaledField, unscaled).Number(ScaleField, scale == 0 ? null : scale);
    }

    private static string? FormatTimestamp(long seconds, int nanos)
    {
        if (seconds is < MinTimestamp or > MaxTimestamp || nanos is < 0 or >= NanosPerSecond) return null;
        return $"{DateTimeOffset.FromUnixTimeSeconds(seconds):s}{Fraction(nanos)}Z";
    }

    private static string? FormatDuration(long seconds, int nanos)
    {
        if (seconds is < -MaxDurationSeconds or > MaxDurationSeconds || nanos is <= -NanosPerSecond or >= NanosPerSecond) return null;
        if (seconds >= 0 && nanos >= 0) return $"{seconds}{Fraction(nanos)}s";
        if (seconds <= 0 && nanos <= 0) return $"-{-seconds}{Fraction(-nanos)}s";
        return null; // The signs differ.
    }

    /// <summary>Joins the paths in camel case; null if they could not be read back from that text.</summary>
    private static string? FormatPaths(string[] paths)
    {
        string text = string.Join(',', paths.Select(ProtoField.CamelCase));
        return ParsePaths(text).SequenceEqual(paths) ? text : null;
    }

    private static string[] ParsePaths(string text) =>
        Regex.Replace(text, "[A-Z]", "_$0").ToLowerInvariant().Split(',', StringSplitOptions.RemoveEmptyEntries);

    private static int Nanos(Match match) => int.Parse(match.Groups[2].Value.PadRight(9, '0'), Culture);

    private static ProtoWriter Time(long seconds, int nanos) =>
        new ProtoWriter().Number(SecondsField, seconds == 0 ? null : seconds).Number(NanosField, nanos == 0 ? null : nanos);

    /// <summary>The fraction of a second with 0, 3, 6 or 9 digits.</summary>
    private static string Fraction(int nanos)
    {
        string text = $".{nanos:D9}";
        while (text.EndsWith("000", StringComparison.Ordinal)) text = text[..^3];
        return text.TrimEnd('.');
    }
}
