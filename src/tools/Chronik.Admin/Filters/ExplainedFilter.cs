using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Why a filter has found nothing.</summary>
/// <param name="Text">For people. Backticks mark parts of filters.</param>
/// <param name="Filter">The whole filter that the user may have meant; null if none is known.</param>
internal sealed record FilterHint(string Text, string? Filter = null);

/// <summary>A filter that can say why no record has matched. Its memory is limited, and a valid record costs no allocation.</summary>
/// <remarks>
/// Until the first match, it collects hints. It looks for the filter's fields in every record, to learn which fields no record has. It also
/// tries rewrites: filters that the user may have meant, such as <c>a = 1</c> for <c>a:1</c>. The list of rewrites begins with the one that
/// has the fewest changes.
/// </remarks>
internal sealed class ExplainedFilter
{
    private const int RecordsBeforeSampling = 100_000; // Later, rewrites are tried only on a sample, to keep a long search fast.
    private const int SampleInterval = 17;
    private const int NamesShown = 6;

    private readonly string _text;
    private readonly RecordFilter _filter;
    private readonly List<RecordField> _missingFields;
    private readonly List<(FilterRewrite Rewrite, RecordFilter Filter)> _rewrites;
    private readonly FieldReader _reader = new();
    private readonly FieldNames _names = new();
    private int _bestRewrite; // The lowest index of a rewrite that has matched; _rewrites.Count if none has.
    private RecordField? _objectField; // A field of the filter whose value has turned out to be a JSON object.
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
        _bestRewrite = _rewrites.Count;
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
        if (_bestRewrite == _rewrites.Count) return _objectField is null ? null : ExplainObject(_objectField);
        FilterRewrite rewrite = _rewrites[_bestRewrite].Rewrite;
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

        if (_records > RecordsBeforeSampling && _records % SampleInterval != 0) return;
        for (int i = 0; i < _bestRewrite; i++)
        {
            if (_rewrites[i].Filter.Matches(record)) _bestRewrite = i;
        }
    }

    private FilterHint ExplainMissing(RecordField missing, string noRecordPhrase)
    {
        bool isHeader = missing.Subject == FilterSubject.Header;
        string text = $"{noRecordPhrase} has a {(isHeader ? "header" : "field")} `{missing.Name}`";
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
