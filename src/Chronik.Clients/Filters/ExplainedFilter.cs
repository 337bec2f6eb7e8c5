using Chronik.Protocol.RecordBatches;

namespace Chronik.Clients;

/// <summary>Why a filter has found nothing.</summary>
/// <param name="Text">For people. Backticks mark parts of filters.</param>
/// <param name="Filter">The whole filter that the user may have meant; null if none is known.</param>
internal sealed record FilterHint(string Text, string? Filter = null);

/// <summary>
/// A filter that can say why no record has matched. It looks for its fields in every record, so a field that it calls missing is missing.
/// That work ends with the first match. Its memory is limited, and a valid record costs no allocation.
/// </summary>
internal sealed class ExplainedFilter
{
    private const int FirstRecords = 100_000; // After these, the rewrites only get a sample: a long search must not take twice as long.
    private const int LaterEvery = 17;
    private const int NamesShown = 6;

    private readonly string _text;
    private readonly RecordFilter _filter;
    private readonly List<RecordField> _missing;
    private readonly List<(FilterRewrite Rewrite, RecordFilter Filter)> _rewrites;
    private readonly FieldReader _reader = new();
    private readonly FieldNames _names = new();
    private int _firstMatching; // The rewrite with the fewest changes that has matched; their count if none has.
    private RecordField? _object;
    private long _records;
    private bool _hasMatched;

    /// <param name="keyFormat">One of <see cref="ValueFormats.All"/>, or auto.</param>
    /// <param name="valueFormat">The same for values.</param>
    /// <exception cref="ClientException">The text is not a filter.</exception>
    public ExplainedFilter(string text, string keyFormat = ValueFormats.Auto, string valueFormat = ValueFormats.Auto)
    {
        _text = text;
        Condition = FilterParser.Parse(text);
        _filter = new RecordFilter(Condition, keyFormat, valueFormat);
        _missing = [.. Condition.Terms(isNegated: false).Select(term => term.Field).OfType<RecordField>().DistinctBy(one => one.Id)];
        _rewrites = [.. FilterRewrites.Of(text, Condition).Select(one => (one, new RecordFilter(one.Condition, keyFormat, valueFormat)))];
        _firstMatching = _rewrites.Count;
    }

    public FilterCondition Condition { get; }

    public bool IsEmpty => _filter.IsEmpty;

    public bool Matches(in RecordView record)
    {
        if (_filter.Matches(record)) return _hasMatched = true;
        if (!_hasMatched) Study(record);
        return false;
    }

    /// <summary>Null if a record has matched, or if no reason is known.</summary>
    /// <param name="hasReadAll">True if the filter has seen the whole topic.</param>
    public FilterHint? Explain(bool hasReadAll)
    {
        if (_hasMatched || _records == 0) return null;
        if (_missing is [RecordField missing, ..]) return ExplainMissing(missing, hasReadAll ? "no record" : "no record that was read");
        if (_firstMatching == _rewrites.Count) return _object is null ? null : ExplainObject(_object);
        FilterRewrite rewrite = _rewrites[_firstMatching].Rewrite;
        string reason = _object is not null && rewrite.Reason == FilterRewrites.WholeText
            ? $"`{_object.Name}` is an object, and `=` needs the exact text of one of its fields"
            : rewrite.Reason;
        return new FilterHint($"{reason}; did you mean `{rewrite.Text}`?", rewrite.Text);
    }

    private void Study(in RecordView record)
    {
        _records++;
        _names.Sample(record);
        for (int i = _missing.Count - 1; i >= 0; i--)
        {
            if (!_reader.Find(_missing[i], record)) continue;
            if (_missing[i].Subject != FilterSubject.Header && _reader.IsObject) _object = _missing[i];
            _missing.RemoveAt(i);
        }

        if (_records > FirstRecords && _records % LaterEvery != 0) return;
        for (int i = 0; i < _firstMatching; i++)
        {
            if (_rewrites[i].Filter.Matches(record)) _firstMatching = i;
        }
    }

    private FilterHint ExplainMissing(RecordField missing, string none)
    {
        bool isHeader = missing.Subject == FilterSubject.Header;
        string text = $"{none} has a {(isHeader ? "header" : "field")} `{missing.Name}`";
        if (_names.NearestTo(missing) is { } nearest)
            return new FilterHint($"{text}; did you mean `{nearest}`?", FilterRewrites.Rename(_text, Condition, missing, nearest));
        if (!isHeader && !_reader.HasSeenJson) return new FilterHint($"{text}; only JSON and MessagePack have fields");
        string some = Some(name => name.StartsWith("header.", StringComparison.Ordinal) == isHeader);
        return new FilterHint(some.Length == 0 ? text : $"{text}; some that exist: {some}");
    }

    private FilterHint? ExplainObject(RecordField found) =>
        Some(name => name.StartsWith($"{found.Name}.", StringComparison.Ordinal)) is { Length: > 0 } some
            ? new FilterHint($"`{found.Name}` is an object; some of its fields: {some}")
            : null;

    private string Some(Func<string, bool> isWanted) =>
        string.Join(", ", _names.All.Where(isWanted).Take(NamesShown).Select(name => $"`{name}`"));
}
