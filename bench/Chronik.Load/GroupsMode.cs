using System.Diagnostics;

namespace Chronik.Load;

/// <summary>Many consumer groups start at once, and then rest. A connection serves whole groups, one heartbeat at a time.</summary>
internal static class GroupsMode
{
    public static Report Run(LoadOptions options)
    {
        using Connection first = new(options);
        int partitions = first.EnsureTopic(options);
        string name = LoadMember.NewGroup(first);
        Latencies[] starting = [.. Enumerable.Range(0, options.Connections).Select(_ => new Latencies())];
        Latencies[] resting = [.. starting.Select(_ => new Latencies())];
        using CountdownEvent unstable = new(options.Connections);
        using CancellationTokenSource end = new();
        bool isMeasured = false;
        long began = Stopwatch.GetTimestamp();
        Task[] workers = [.. starting.Select(
            (_, i) => Task.Factory.StartNew(() => Work(i), default, TaskCreationOptions.LongRunning, TaskScheduler.Default))];
        while (!unstable.Wait(100))
        {
            if (workers.FirstOrDefault(worker => worker.IsFaulted) is { } failed) failed.GetAwaiter().GetResult();
            if (Stopwatch.GetElapsedTime(began).TotalSeconds > 120) throw new LoadException("the groups are not stable after 120 s");
        }

        Report report = new() { ["mode"] = "groups", ["stable_s"] = Math.Round(Stopwatch.GetElapsedTime(began).TotalSeconds, 2) };
        Thread.Sleep(options.Duration); // The broker still compiles the code that the start has used.
        isMeasured = true;
        double cpu = options.Pids.Sum(ProcessUsage.Cpu);
        Thread.Sleep(options.Duration);
        report["resting_cpu_percent"] = Math.Round(100 * (options.Pids.Sum(ProcessUsage.Cpu) - cpu) / options.Duration.TotalSeconds, 1);
        report["resting_rss_mib"] = Math.Round(options.Pids.Sum(ProcessUsage.ResidentMiB), 1);
        end.Cancel();
        Task.WhenAll(workers).GetAwaiter().GetResult();
        Latencies.Into(report, "starting_", starting);
        Latencies.Into(report, "resting_", resting);
        return report;

        void Work(int worker)
        {
            using Connection connection = new(options);
            LoadMember[] members =
            [
                .. Enumerable.Range(0, options.Groups).Where(group => group % options.Connections == worker).SelectMany(
                    group => Enumerable.Range(0, options.Members).Select(_ => new LoadMember($"{name}-{group}", options.Topic))),
            ];
            while (members.Any(member => member.Partitions < partitions / options.Members))
                starting[worker].Add(LoadMember.SendNextHeartbeat(connection, members));
            unstable.Signal();
            foreach (LoadMember member in members) member.Scatter(5_000);
            while (members.Length > 0 && LoadMember.SendNextHeartbeat(connection, members) is var ticks && !end.IsCancellationRequested)
                (Volatile.Read(ref isMeasured) ? resting : starting)[worker].Add(ticks);
            foreach (LoadMember member in members) member.Leave(connection); // Or their sessions would end during the next run.
        }
    }
}
