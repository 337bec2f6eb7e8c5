using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.EndToEnd.Tests.Soak;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>A share group on partition 0 of a topic. Each job must be delivered, and none again after its acknowledgement.</summary>
internal sealed class JobQueue(string group, string topic)
{
    private readonly HashSet<long> _waiting = [];
    private readonly HashSet<long> _acknowledged = [];

    /// <summary>A new group begins at the end of its topic, with its first fetch.</summary>
    public Task BeginAsync(ClusterClient client) => Eventually.SucceedsAsync(async () =>
    {
        using ShareSession session = await ShareSession.OpenAsync(client, group, topic);
        return await session.FetchAsync();
    });

    public void Expect(IEnumerable<Entry> jobs) => _waiting.UnionWith(jobs.Select(job => job.Offset));

    /// <summary>Finishes all jobs that wait, and rejects some of them. Returns their number.</summary>
    public async Task<int> WorkAsync(ClusterClient client)
    {
        int count = _waiting.Count;
        await Eventually.TrueAsync(async () =>
        {
            using ShareSession session = await ShareSession.OpenAsync(client, group, topic);
            while (_waiting.Count > 0 && await session.FetchAsync() is { Count: > 0 } offsets)
            {
                Assert.DoesNotContain(offsets, _acknowledged.Contains);
                _waiting.ExceptWith(offsets); // The answer to an acknowledgement can be lost, so a delivery must suffice.
                await session.AcknowledgeAsync(offsets, rejects: offset => offset % 10 == 0);
                _acknowledged.UnionWith(offsets);
            }

            return _waiting.Count == 0;
        }, $"{group} gets all jobs");
        return count;
    }
}
