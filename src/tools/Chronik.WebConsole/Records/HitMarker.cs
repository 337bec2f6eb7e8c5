using System.Text;
using Chronik.Admin;

namespace Chronik.WebConsole;

/// <summary>Marks the parts of a shown record for which the terms of a filter hold. A term behind a "not" marks nothing.</summary>
/// <remarks>
/// A hit is a span of characters that the console highlights; overlapping hits are merged. The operator ~ means "contains". A term's path
/// names a field within JSON.
/// </remarks>
internal sealed class HitMarker(FilterCondition condition)
{
    private const int HitsMax = 100; // For each term in each text.

    private readonly FilterTerm[] _terms = [.. condition.Terms(isNegated: false)];
    private readonly RecordFilter _filter = new(condition);

    public ShownRecord Mark(ShownRecord record) => _terms.Length == 0 ? record : record with
    {
        Key = Mark(record.Key, _terms.Where(term => term.Subject == FilterSubject.Key)),
        Value = Mark(record.Value, _terms.Where(term => term.Subject == FilterSubject.Value)),
        Headers = [.. record.Headers.Select(header => header with { Value = Mark(header.Value, TermsOfHeader(header.Name)) })],
        Fields = record.Fields?.ToDictionary(one => one.Key, one => Mark(one.Value, TermsOf(RecordField.Parse(one.Key)))!),
    };

    private static IEnumerable<Hit> Occurrences(string word, string text)
    {
        if (word.Length == 0) yield break;
        int at = text.IndexOf(word, StringComparison.OrdinalIgnoreCase);
        while (at >= 0)
        {
            yield return new Hit(at, at + word.Length);
            at = text.IndexOf(word, at + word.Length, StringComparison.OrdinalIgnoreCase);
        }
    }

    private IEnumerable<FilterTerm> TermsOfHeader(string name) =>
        TermsOf(new RecordField(name, FilterSubject.Header, [new FilterStep(Encoding.UTF8.GetBytes(name))]));

    /// <summary>The terms about a field, for a text that shows only that field.</summary>
    private IEnumerable<FilterTerm> TermsOf(RecordField shown) =>
        _terms.Where(term => term.Field?.Id == shown.Id).Select(term => term with { Path = [] });

    private ShownValue? Mark(ShownValue? shown, IEnumerable<FilterTerm> terms)
    {
        if (shown is null) return null;
        List<Hit> hits = [];
        IEnumerable<FilterTerm> words = _terms.Where(term => term.Subject == FilterSubject.Anything);
        foreach (Hit hit in terms.Concat(words).SelectMany(term => HitsOf(term, shown)).OrderBy(hit => hit.Start))
        {
            if (hits is [.., Hit last] && hit.Start <= last.End) hits[^1] = last with { End = Math.Max(last.End, hit.End) };
            else hits.Add(hit);
        }

        return hits.Count == 0 ? shown : shown with { Hits = hits };
    }

    private Hit[] HitsOf(FilterTerm term, ShownValue shown)
    {
        bool isJson = shown.Format is ValueFormats.Json or ValueFormats.MessagePack;
        if (term.Path.Length > 0) return isJson ? HitsInJson(term, shown.Text) : [];
        if (term.Operator == "~" && Occurrences(term.Text, shown.Text).Take(HitsMax).ToArray() is [_, ..] found) return found;

        // JSON may write a word with escapes, which the search above misses. And a term about a field also applies to the values in that
        // field's objects and arrays. Both cases need the parsed JSON.
        if (isJson && (term.Operator == "~" || term.Field is not null)) return HitsInJson(term, shown.Text);
        return !shown.IsCut && !term.IsNull && RecordFilter.Compare(term, shown.Text) ? [new Hit(0, shown.Text.Length)] : [];
    }

    private Hit[] HitsInJson(FilterTerm term, string text)
    {
        byte[] json = Encoding.UTF8.GetBytes(text);
        return [.. _filter.PlacesIn(term, json).Take(HitsMax).Select(place => new Hit(CharIndex(place.Start), CharIndex(place.End)))];

        int CharIndex(Index end) => Encoding.UTF8.GetCharCount(json, 0, end.Value);
    }
}
