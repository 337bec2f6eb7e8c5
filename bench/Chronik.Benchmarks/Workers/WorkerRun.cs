using System.Diagnostics;
using System.Globalization;
using System.Text.Json;

namespace Chronik.Benchmarks;

/// <summary>The client of bench/workers.py. Each line of its input is "LOAD AMOUNT", and is answered with a line of JSON.</summary>
/// <remarks>The sender and the workers share a process and live through all turns, so that no turn pays for compiling or joining.</remarks>
internal static class WorkerRun
{
    private const string Victim = "victim";

    /// <param name="workers">How many workers run, or "victim" for the process that the load "kill" starts.</param>
    public static async Task RunAsync(string system, string servers, string name, string limit, string workers)
    {
        ushort maxJobs = ushort.Parse(limit, CultureInfo.InvariantCulture);
        IWorkQueue queue = system switch
        {
            "chronik" => new ChronikQueue(servers, name),
            "rabbitmq" => await RabbitQueue.DeclareAsync(servers, name),
            _ => throw new FormatException($"unknown system {system}: use chronik or rabbitmq"),
        };
        if (workers == Victim)
        {
            await HoldFirstJobAsync(queue, maxJobs);
            return;
        }

        ProcessStartInfo victim = new(Environment.ProcessPath!, ["workers", system, servers, name, limit, Victim])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        WorkerLoads loads = new(queue);
        for (int left = int.Parse(workers, CultureInfo.InvariantCulture); left > 0; left--)
            await queue.AddWorkerAsync(maxJobs, loads.HandleAsync);

        // The loads block, and must not take a thread of the pool away from the workers.
        await Task.Factory.StartNew(() => Serve(loads, victim), TaskCreationOptions.LongRunning);
    }

    private static void Serve(WorkerLoads loads, ProcessStartInfo victim)
    {
        while (Console.ReadLine() is { } line)
        {
            Console.WriteLine(JsonSerializer.Serialize(line.Split(' ') switch
            {
                ["backlog", string jobs] => loads.Backlog(int.Parse(jobs, CultureInfo.InvariantCulture)),
                ["idle", string seconds] => loads.Idle(Seconds(seconds)),
                ["kill", string seconds] => loads.Kill(victim, Seconds(seconds)),
                _ => throw new FormatException($"'{line}' is not backlog JOBS, idle SECONDS or kill SECONDS"),
            }));
        }
    }

    private static TimeSpan Seconds(string text) => TimeSpan.FromSeconds(double.Parse(text, CultureInfo.InvariantCulture));

    private static async Task HoldFirstJobAsync(IWorkQueue queue, ushort limit)
    {
        int count = 0;
        await queue.AddWorkerAsync(limit, job =>
        {
            if (Interlocked.Increment(ref count) > 1) return Task.CompletedTask;
            Console.WriteLine(BitConverter.ToInt64(job.Span));
            return Task.Delay(Timeout.Infinite);
        });
        await Console.In.ReadToEndAsync(); // Ends with the parent process.
    }
}
