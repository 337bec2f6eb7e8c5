using Chronik.Client;

namespace Chronik.Applications;

/// <summary>Writes to each partition, and works on the topic as a queue. Prints the lines that ill_clients.py reads.</summary>
internal sealed class SteadyClient(ChronikClient client, string topic)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private long _sent;

    /// <summary>Ends only if the client gives up.</summary>
    public static async Task RunAsync(string servers, string topic, int partitions, string group, QueueOptions queue)
    {
        await using ChronikClient client = new(servers);
        Task working = client.ProcessAsync<string>(topic, group, (job, _) => PrintAsync("read", job.Position, job.Value.Trim()), queue);
        await await Task.WhenAny(working, new SteadyClient(client, topic).WriteAsync(partitions));
    }

    private static Task PrintAsync(string what, RecordPosition place, string value) =>
        Console.Out.WriteLineAsync($"{what} {place.Partition} {place.Offset} {value}");

    private async Task WriteAsync(int partitions)
    {
        // Only the key chooses a record's partition.
        Dictionary<int, string> keys = [];
        for (int key = 0; keys.Count < partitions; key++)
            if (await SendAsync($"{key}") is { } place) keys[place.Partition] = $"{key}";

        using PeriodicTimer timer = new(Interval);
        while (await timer.WaitForNextTickAsync())
            foreach (string key in keys.Values) _ = SendAsync(key);
    }

    private async Task<RecordPosition?> SendAsync(string key)
    {
        string value = $"Chronik.Client-{_sent++}";
        try
        {
            RecordPosition place = await client.SendAsync(topic, value, new() { Key = key });
            await PrintAsync("written", place, value);
            return place;
        }
        catch (ChronikException e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            return null;
        }
    }
}
