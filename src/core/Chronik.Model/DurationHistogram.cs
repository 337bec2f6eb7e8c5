using System.Diagnostics.Metrics;

namespace Chronik.Model;

/// <summary>Creates histograms of durations. All have the same buckets, so that they can be compared.</summary>
internal static class DurationHistogram
{
    /// <summary>
    /// The upper bounds of the buckets, in seconds. Answers from the cache take about 0.1 ms, and only waiting requests take 30 s. Without
    /// this advice, exporters use bounds for milliseconds, and the first bucket would hold everything.
    /// </summary>
    private static readonly IReadOnlyList<double> Bounds =
        [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

    /// <summary>Record the durations in seconds.</summary>
    /// <param name="name">Without the unit.</param>
    public static Histogram<double> CreateDurationHistogram(this Meter meter, string name, string description) =>
        meter.CreateHistogram(name, "s", description, tags: null, new InstrumentAdvice<double> { HistogramBucketBoundaries = Bounds });
}
