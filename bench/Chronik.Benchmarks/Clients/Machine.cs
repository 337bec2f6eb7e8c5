using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Chronik.Benchmarks;

internal static class Machine
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    public static int FreePort()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    public static async Task<TimeSpan> TimeAsync(Func<Task> work)
    {
        long start = Stopwatch.GetTimestamp();
        await work();
        return Stopwatch.GetElapsedTime(start);
    }

    public static void Progress(string text) => Console.Error.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {text}");

    /// <summary>Returns the median.</summary>
    public static double Print(string name, IEnumerable<double> rounds)
    {
        double[] sorted = [.. rounds.Order()];
        Console.WriteLine($"{name}: median {sorted[sorted.Length / 2]:N2}, from {sorted[0]:N2} to {sorted[^1]:N2}");
        return sorted[sorted.Length / 2];
    }
}
