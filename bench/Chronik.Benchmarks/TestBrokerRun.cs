using System.Diagnostics;
using System.Globalization;
using Chronik.Testing;

namespace Chronik.Benchmarks;

/// <summary>Starts brokers in this process one after the other, and keeps all of them. Measures the time and the memory.</summary>
internal static class TestBrokerRun
{
    public static async Task RunAsync(string[] args)
    {
        int count = args is [var given] ? int.Parse(given, CultureInfo.InvariantCulture) : 100;
        long before = Memory();
        List<double> starts = new();
        List<ChronikBroker> brokers = new();
        for (int i = 0; i < count; i++)
        {
            long began = Stopwatch.GetTimestamp();
            brokers.Add(await ChronikBroker.StartAsync());
            starts.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }

        Console.WriteLine($"first broker: {starts[0]:0} ms");
        if (count >= 10) Console.WriteLine($"tenth broker: {starts[9]:0} ms");
        double median = starts.Order().ElementAt(count / 2);
        Console.WriteLine($"{count} brokers: {starts.Sum() / 1000:0.0} s, median {median:0} ms, {Memory() - before} MiB");
        foreach (ChronikBroker broker in brokers) await broker.DisposeAsync();

        static long Memory()
        {
            GC.Collect();
            using Process process = Process.GetCurrentProcess();
            return process.WorkingSet64 >> 20;
        }
    }
}
