using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Chronik.Admin;
using Chronik.Protocol.RecordBatches;

namespace Chronik.WebConsole;

/// <summary>Writes records as CSV for spreadsheets. Text that they would change or run gets an apostrophe before it.</summary>
/// <param name="keyFormat">One of <see cref="ValueFormats.All"/>, or auto.</param>
/// <param name="valueFormat">The same for values.</param>
internal sealed partial class CsvExport(string keyFormat, string valueFormat, RecordField[] columns) : RecordExport
{
    private const int ExactDigits = 15; // Spreadsheets round longer numbers.
    private const RegexOptions Spaced =
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;

    private readonly ValueFormats _formats = new();
    private readonly FieldReader _fields = new();

    public override string ContentType => "text/csv; charset=utf-8";

    /// <summary>Without the byte order mark, Excel does not read UTF-8.</summary>
    public override byte[] Heading =>
    [
        .. Encoding.UTF8.Preamble,
        .. Row(["partition", "offset", "time", "key", .. columns.Select(one => Text(one.Name)), "value", "headers", "transaction"]),
    ];

    public static string Text(string text) => Quoted(Misread.IsMatch(text) ? $"'{text}" : text);

    public override byte[] Incomplete(string why) => Row(["INCOMPLETE", Quoted(why.ReplaceLineEndings(" "))]);

    protected override byte[] LineOf(int partition, in RecordView record, string? transaction)
    {
        List<string> cells =
        [
            partition.ToString(CultureInfo.InvariantCulture), record.Offset.Value.ToString(CultureInfo.InvariantCulture),
            record.Timestamp < 0 ? "" : LocalTime.Format(record.Timestamp, isForPeople: false),
            record.IsKeyNull ? "" : Cell(Show(record.Key, keyFormat)),
        ];
        foreach (RecordField column in columns) cells.Add(_fields.Show(column, record, ValueFormats.NoLimit) is { } one ? Cell(one) : "");
        cells.Add(record.IsValueNull ? "" : Cell(Show(record.Value, valueFormat)));
        List<string> headers = [];
        foreach (RecordHeaderView header in record.Headers)
            headers.Add($"{Encoding.UTF8.GetString(header.Key)}={Show(header.Value, ValueFormats.Auto).Text}");
        return Row([.. cells, headers.Count == 0 ? "" : Text(string.Join('\n', headers)), transaction ?? ""]);
    }

    /// <summary>
    /// Matches the texts that a spreadsheet would not show as they are. The pattern's first line finds a leading apostrophe, tab or line
    /// break, formulas, errors and truth values. The second finds short texts that pass for numbers, amounts, dates or times. The third
    /// finds numbers of any length.
    /// </summary>
    [GeneratedRegex("""
        ^( ['\t\r\n] | \s*[=+\-@\#＝＋－＠] | \s*(true|false)\s*$
         | (?=.{1,40}$) (?=.*\d) ( [\d\s.,:/%()+\-\p{Sc}etz] | [ap]m | (jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6} )+$
         | [\d\s.,]+$ )
        """, Spaced)]
    private static partial Regex Misread { get; }

    [GeneratedRegex(@"^-?(0|[1-9][0-9]*)(\.[0-9]+)?$")]
    private static partial Regex Number { get; }

    /// <summary>
    /// Matches a separator that a formula follows, as in "a;=1+1". A spreadsheet that splits at semicolons or tabs ignores our quotes, and
    /// would begin a cell there. So that formula needs an apostrophe, too.
    /// </summary>
    [GeneratedRegex("""[;\t\r\n](?=["\s-[\t\r\n]]*[=+\-@＝＋－＠])""")]
    private static partial Regex BeforeInnerFormula { get; }

    private static string Quoted(string text) =>
        $"\"{BeforeInnerFormula.Replace(text, "$0'").Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private static byte[] Row(string[] cells) => Encoding.UTF8.GetBytes($"{string.Join(',', cells)}\r\n");

    /// <summary>A number stays a number if a spreadsheet can hold all its digits.</summary>
    private static string Cell(ShownValue shown)
    {
        if (shown.Format is ValueFormats.Text or ValueFormats.Hex) return Text(shown.Text);
        bool isExact = Number.IsMatch(shown.Text) && shown.Text.Count(char.IsAsciiDigit) <= ExactDigits;
        return isExact || shown.Text is "true" or "false" ? shown.Text : Text(shown.Text);
    }

    private ShownValue Show(ReadOnlySpan<byte> bytes, string format) => _formats.Show(bytes, format, ValueFormats.NoLimit, hasLines: false);
}
