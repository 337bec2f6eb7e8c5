using System.Diagnostics;

namespace Chronik.Load;

/// <summary>Creates topics, one request after the other, and then waits until every partition has a leader.</summary>
internal static class CreateMode
{
    private const int PartitionsPerRequest = 1_000;

    public static Report Run(LoadOptions options)
    {
        using Connection connection = new(options);
        string[] names = Enumerable.Range(0, options.Topics).Select(i => $"{options.Topic}-{i}").ToArray();
        long start = Stopwatch.GetTimestamp();
        foreach (string[] some in names.Chunk(Math.Max(1, PartitionsPerRequest / options.Partitions)))
        {
            connection.CreateTopics(some, options.Partitions, options.Configs, options.Replicas);
        }

        foreach (string name in names)
        {
            connection.AwaitLeaders(name);
        }

        return new Report
        {
            ["mode"] = "create",
            ["partitions"] = options.Topics * options.Partitions,
            ["led_s"] = Math.Round(Stopwatch.GetElapsedTime(start).TotalSeconds, 3),
        };
    }
}
