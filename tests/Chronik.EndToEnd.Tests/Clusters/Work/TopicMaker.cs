using Chronik.EndToEnd.Tests.Clusters.Wire;

namespace Chronik.EndToEnd.Tests.Clusters.Work;

/// <summary>Creates topics one after the other, despite faults. It deletes all but the last <paramref name="kept"/>.</summary>
internal sealed class TopicMaker(ClusterClient client, string prefix, int kept, short replicas)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly List<string> _made = [];
    private volatile bool _stopped;

    public IReadOnlyList<string> Made
    {
        get
        {
            lock (_made) return [.. _made];
        }
    }

    public IEnumerable<string> Kept => Made.TakeLast(kept);

    public void Stop() => _stopped = true;

    public async Task RunAsync()
    {
        for (int i = 0; !_stopped; i++)
        {
            string name = $"{prefix}-{i}";
            await client.CreateTopicAsync(name, 1, replicas);
            lock (_made) _made.Add(name);
            if (i >= kept) await client.DeleteTopicAsync($"{prefix}-{i - kept}");
            await Task.Delay(Pause);
        }
    }
}
