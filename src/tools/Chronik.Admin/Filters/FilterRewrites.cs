using System.Globalization;
using System.Text.RegularExpressions;
using Chronik.Client;

namespace Chronik.Admin;

/// <summary>Another filter that the user may have meant.</summary>
/// <param name="Reason">Why the filter that was typed means something else.</param>
internal sealed record FilterRewrite(string Text, FilterCondition Condition, string Reason);

/// <summary>Corrects the usual slips in a filter. Only records can tell whether a correction is right.</summary>
internal static partial class FilterRewrites
{
    public const string WholeText = "`=` compares the whole text, and tells upper from lower case";

    private const RegexOptions Spaced = RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture;

    /// <summary>Each rewrite builds on the one before it.</summary>
    public static List<FilterRewrite> Of(string filter, FilterCondition condition)
    {
        List<FilterRewrite> rewrites = [];
        ApplyRewrite(Colon.Replace(filter, "${path} = "), "`:` does not compare, so each word was searched for as it is");
        ApplyRewrite(ChangeComparisons(filter, condition, QuoteFollowingWords), "a text with spaces needs quotes");
        ApplyRewrite(ChangeComparisons(filter, condition, EqualsToContains), WholeText);
        return rewrites;

        // If the text is a new and valid filter, adds it to the list, and replaces filter and condition for the next rewrite.
        void ApplyRewrite(string text, string reason)
        {
            if (text == filter) return;
            try
            {
                condition = FilterParser.Parse(text);
            }
            catch (ClientException)
            {
                return;
            }

            filter = text;
            rewrites.Add(new FilterRewrite(text, condition, reason));
        }
    }

    /// <summary>The filter with another field in the place of one.</summary>
    public static string Rename(string filter, FilterCondition condition, RecordField field, string name) =>
        ChangeComparisons(filter, condition, (text, term, place) =>
            term.Field?.Id == field.Id ? text[..place.Start] + name + text[(place.Start + term.Field.Name.Length)..] : text);

    /// <summary>A path and a colon, as in <c>status:open</c>. A URL does not match.</summary>
    [GeneratedRegex("""(?<=^|[\s(]) (?<path>[\p{L}_$][\w$@.\-\[\]]*) \s*:\s* (?=[^\s/])""", Spaced)]
    private static partial Regex Colon { get; }

    /// <summary>Words that are neither operators nor the beginning of another comparison.</summary>
    [GeneratedRegex("""\G( \s+ (?!(and|or|not)\b) [^\s"()=<>~!&|]+ (?=[\s)]|$) (?!\s*[=<>~!]) )+""", Spaced | RegexOptions.IgnoreCase)]
    private static partial Regex MoreWords { get; }

    /// <summary>Changes the last comparison first, so that the places of the others stay right.</summary>
    private static string ChangeComparisons(
        string filter, FilterCondition condition, Func<string, FilterTerm, TermPlace, string> change) =>
        condition.Terms(isNegated: false).Reverse()
            .Aggregate(filter, (text, term) => term.Place is { } place ? change(text, term, place) : text);

    /// <summary>Turns <c>city = New York</c> into <c>city = "New York"</c>.</summary>
    private static string QuoteFollowingWords(string filter, FilterTerm term, TermPlace place)
    {
        if (term.IsQuoted || MoreWords.Match(filter, place.End) is not { Success: true } words) return filter;
        return filter.Insert(place.End + words.Length, "\"").Insert(place.Text, "\"");
    }

    /// <summary>Turns <c>city = york</c> into <c>city ~ york</c>.</summary>
    private static string EqualsToContains(string filter, FilterTerm term, TermPlace place)
    {
        bool isNumber = decimal.TryParse(term.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out _);
        if (term.Operator != "=" || term.IsNull || isNumber || term.Text.Length == 0 || filter[place.Operator] != '=') return filter;
        return $"{filter[..place.Operator].TrimEnd()} ~ {filter[place.Text..]}";
    }
}
