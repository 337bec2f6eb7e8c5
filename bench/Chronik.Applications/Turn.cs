using System.Diagnostics;

namespace Chronik.Applications;

/// <summary>The measured part of a load. What prepares it and what checks its result stay outside.</summary>
internal sealed class Turn(Brokers brokers, TimeSpan duration)
{
    public TimeSpan Duration => duration;

    /// <summary>Each task repeats the step until the time is over. A step returns how many bytes of JSON it handled.</summary>
    public async Task<Dictionary<string, double>> MeasureAsync(Func<Task<int>> step, int tasks = 1, int stepsMax = int.MaxValue)
    {
        double cpuBefore = brokers.CpuSeconds();
        long bytes = 0;
        Stopwatch watch = Stopwatch.StartNew();
        List<double>[] times = await Task.WhenAll(Enumerable.Range(0, tasks).Select(_ => RepeatAsync()));
        double seconds = watch.Elapsed.TotalSeconds;
        double cpu = brokers.CpuSeconds() - cpuBefore;
        double[] sorted = [.. times.SelectMany(own => own).Order()];
        return new()
        {
            ["steps_s"] = sorted.Length / seconds,
            ["p99_ms"] = sorted[(int)(0.99 * (sorted.Length - 1))],
            ["mb_s"] = bytes / 1e6 / seconds,
            ["broker_cpu_s_per_gb"] = cpu / (bytes / 1e9),
        };

        async Task<List<double>> RepeatAsync()
        {
            List<double> own = [];
            do
            {
                TimeSpan before = watch.Elapsed;
                Interlocked.Add(ref bytes, await step());
                own.Add((watch.Elapsed - before).TotalMilliseconds);
            }
            while (watch.Elapsed < duration && own.Count < stepsMax);
            return own;
        }
    }
}
