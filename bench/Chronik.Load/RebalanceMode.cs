using System.Diagnostics;

namespace Chronik.Load;

/// <summary>One more member joins a consumer group that rests. Measures the time until all members have their partitions.</summary>
internal static class RebalanceMode
{
    private const int RestMs = 1_100; // Longer than the pause of the broker between two assignments.

    public static Report Run(LoadOptions options)
    {
        using Connection connection = new(options);
        int partitions = connection.EnsureTopic(options);
        string group = LoadMember.NewGroup(connection, options.HeartbeatMs is { } ms ? [("consumer.heartbeat.interval.ms", $"{ms}")] : []);
        List<LoadMember> members = [.. Enumerable.Range(1, options.Members - 1).Select(_ => new LoadMember(group, options.Topic))];
        Share();
        Latencies rebalances = new();
        for (long began = Stopwatch.GetTimestamp(); ; Share())
        {
            members.ForEach(member => member.Scatter(options.HeartbeatMs ?? 5_000));
            long joins = Stopwatch.GetTimestamp() + (RestMs * Stopwatch.Frequency / 1000);
            while (members.Exists(member => member.Due < joins)) LoadMember.SendNextHeartbeat(connection, members);
            if (Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), joins) is { Ticks: > 0 } left) Thread.Sleep(left);
            members.Add(new LoadMember(group, options.Topic));
            Share();
            rebalances.Add(Stopwatch.GetTimestamp() - joins);
            if (Stopwatch.GetElapsedTime(began) > options.Duration) break;
            members[0].Leave(connection);
            members.RemoveAt(0);
        }

        members.ForEach(member => member.Leave(connection));
        Report report = new() { ["mode"] = "rebalance", ["partitions"] = partitions, ["members"] = options.Members };
        Latencies.Into(report, "", rebalances);
        return report;

        void Share()
        {
            long began = Stopwatch.GetTimestamp();
            while (members.Sum(one => one.Partitions) < partitions || members.Exists(one => one.Partitions < partitions / members.Count))
            {
                if (Stopwatch.GetElapsedTime(began).TotalSeconds > 60) throw new LoadException("a rebalance has not ended after 60 s");
                LoadMember.SendNextHeartbeat(connection, members);
            }
        }
    }
}
