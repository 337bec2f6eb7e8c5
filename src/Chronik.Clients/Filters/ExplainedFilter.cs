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
    private const int SampleInterval = 17;
    private const int NamesShown = 6;

    private readonly string _text;
    private readonly RecordFilter _filter;
    private readonly List<RecordField> _missingFields;
    private readonly List<(FilterRewrite Rewrite, RecordFilter Filter)> _rewrites;
    private readonly FieldReader _reader = new();
    private readonly FieldNames _names = new();
    private int _firstMatching; // The rewrite with the fewest changes that has matched; their count if none has.
    private RecordField? _objectField;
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
        IEnumerable<RecordField> fields = Condition.Terms(isNegated: false).Select(term => term.Field).OfType<RecordField>();
        _missingFields = [.. fields.DistinctBy(field => field.Id)];
        _rewrites = [.. FilterRewrites.Of(text, Condition).Select(one => (one, new RecordFilter(one.Condition, keyFormat, valueFormat)))];
        _firstMatching = _rewrites.Count;
    }

    public FilterCondition Condition { get; }

    public bool IsEmpty => _filter.IsEmpty;

    public bool Matches(in RecordView record)
    {
        if (_filter.Matches(record))
        {
            _hasMatched = true;
            return true;
        }

        if (!_hasMatched) CollectHints(record);
        return false;
    }

    /// <summary>Null if a record has matched, or if no reason is known.</summary>
    /// <param name="hasReadAll">True if the filter has seen the whole topic.</param>
    public FilterHint? Explain(bool hasReadAll)
    {
        if (_hasMatched || _records == 0) return null;
        if (_missingFields is [RecordField missing, ..])
            return ExplainMissing(missing, hasReadAll ? "no record" : "no record that was read");
        if (_firstMatching == _rewrites.Count) return _objectField is null ? null : ExplainObject(_objectField);
        FilterRewrite rewrite = _rewrites[_firstMatching].Rewrite;
        string reason = _objectField is not null && rewrite.Reason == FilterRewrites.WholeText
            ? $"`{_objectField.Name}` is an object, and `=` needs the exact text of one of its fields"
            : rewrite.Reason;
        return new FilterHint($"{reason}; did you mean `{rewrite.Text}`?", rewrite.Text);
    }

    private void CollectHints(in RecordView record)
    {
        _records++;
        _names.Sample(record);
        for (int i = _missingFields.Count - 1; i >= 0; i--)
        {
            if (!_reader.Find(_missingFields[i], record)) continue;
            if (_missingFields[i].Subject != FilterSubject.Header && _reader.IsObject) _objectField = _missingFields[i];
            _missingFields.RemoveAt(i);
        }

        if (_records > FirstRecords && _records % SampleInterval != 0) return;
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
        string examples = ExampleNames(name => name.StartsWith("header.", StringComparison.Ordinal) == isHeader);
        return new FilterHint(examples.Length == 0 ? text : $"{text}; some that exist: {examples}");
    }

    private FilterHint? ExplainObject(RecordField found) =>
        ExampleNames(name => name.StartsWith($"{found.Name}.", StringComparison.Ordinal)) is { Length: > 0 } examples
            ? new FilterHint($"`{found.Name}` is an object; some of its fields: {examples}")
            : null;

    private string ExampleNames(Func<string, bool> isWanted) =>
        string.Join(", ", _names.All.Where(isWanted).Take(NamesShown).Select(name => $"`{name}`"));
}
