using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Chronik.Model;

/// <summary>
/// A counter that exports each series from the start, with the value 0. An ordinary counter has no series before its first event, so rates
/// miss that event. Thread-safe.
/// </summary>
internal sealed class CounterFamily
{
    private readonly ConcurrentDictionary<string, CounterSeries> _series = new();
    private readonly string[] _labels;

    /// <param name="name">Without the unit and "total".</param>
    /// <param name="unit">As in OpenTelemetry: "By" for bytes, or the counted thing in braces, such as "{request}".</param>
    public CounterFamily(Meter meter, string name, string unit, string description, params string[] labels)
    {
        _labels = labels;
        meter.CreateObservableCounter(name, () => _series.Values.Select(series => series.Measure()), unit, description);
    }

    /// <summary>Returns a series, which is exported from now on. Allocates nothing for an existing series with at most one label.</summary>
    /// <param name="values">The labels' values, in the order of their names.</param>
    public CounterSeries Of(params ReadOnlySpan<string> values)
    {
        if (values.Length != _labels.Length) throw new ArgumentException($"There are {_labels.Length} labels.", nameof(values));
        string key = values.Length switch { 0 => "", 1 => values[0], _ => string.Join('\n', values) };
        if (_series.TryGetValue(key, out CounterSeries? known)) return known;
        KeyValuePair<string, object?>[] tags = new KeyValuePair<string, object?>[values.Length];
        for (int i = 0; i < tags.Length; i++) tags[i] = new KeyValuePair<string, object?>(_labels[i], values[i]);
        return _series.GetOrAdd(key, new CounterSeries(tags));
    }

    public static CounterSeries Single(Meter meter, string name, string unit, string description) =>
        new CounterFamily(meter, name, unit, description).Of();
}

/// <summary>The counter for one combination of label values. Thread-safe.</summary>
internal sealed class CounterSeries
{
    private readonly KeyValuePair<string, object?>[] _tags;
    private long _value;

    internal CounterSeries(KeyValuePair<string, object?>[] tags) => _tags = tags;

    public long Value => Volatile.Read(ref _value);

    public void Add(long by = 1) => Interlocked.Add(ref _value, by);

    internal Measurement<long> Measure() => new(Value, _tags);
}
