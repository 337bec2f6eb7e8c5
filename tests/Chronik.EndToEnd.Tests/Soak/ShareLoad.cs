using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>
/// A share group reads the scheduled records, and rejects every second one. Each rejected record must get one dead letter, and no
/// acknowledged record may come again.
/// </summary>
internal sealed class ShareLoad(TestCluster cluster) : FeatureLoad(cluster)
{
    private const string Group = "workers";
    private const string Letters = "dlq.jobs";
    private const int FetchesPerSession = 3;

    private readonly HashSet<long> _delivered = [];
    private readonly HashSet<long> _acknowledged = [];
    private readonly HashSet<long> _dead = [];
    private TopicTail _letters = null!;

    protected override async Task PrepareAsync()
    {
        await Cluster.Client.CreateTopicAsync(Letters, 1, 3, ("errors.deadletterqueue.group.enable", "true"));
        await Cluster.ChangeAsync(
            "group", "config", Group, "share.auto.offset.reset=earliest", "share.retry.backoff.ms=100",
            $"errors.deadletterqueue.topic.name={Letters}", "errors.deadletterqueue.copy.record.enable=true");
        _letters = Own(new TopicTail(Cluster.Brokers, Letters));
    }

    protected override async Task<bool> StepAsync()
    {
        using ShareSession session = await ShareSession.OpenAsync(Cluster.Client, Group, ScheduleLoad.Target);
        for (int fetch = 0; fetch < FetchesPerSession; fetch++)
        {
            List<long> offsets = await session.FetchAsync();
            if (offsets.Count == 0) break;
            Assert.DoesNotContain(offsets, _acknowledged.Contains);
            _delivered.UnionWith(offsets);
            await session.AcknowledgeAsync(offsets, IsRejected);
            _acknowledged.UnionWith(offsets);
        }

        List<long> dead = _letters.Take().ConvertAll(SourceOffset);
        Assert.All(dead, offset => Assert.True(_dead.Add(offset), $"offset {offset} has two letters"));
        return dead.Count > 0;
    }

    protected override async Task<string> CheckAsync()
    {
        Dictionary<long, string> jobs = (await TopicTail.ReadAllAsync(Cluster.Brokers, ScheduleLoad.Target))
            .ToDictionary(job => job.Offset.Value, job => job.Message.Key);
        await Eventually.TrueAsync(async () => !await StepAsync() && jobs.Keys.All(IsDone), "each job is accepted or has a letter");
        List<ConsumeResult<string, byte[]>> letters = await TopicTail.ReadAllAsync(Cluster.Brokers, Letters);
        Assert.Equal(_dead.Order(), letters.Select(SourceOffset).Order());
        Assert.All(letters, letter => Assert.Equal(jobs[SourceOffset(letter)], letter.Message.Key));
        Assert.DoesNotContain(_dead, offset => !IsRejected(offset) && _acknowledged.Contains(offset));
        return $"{jobs.Count} jobs, {letters.Count} dead letters";
    }

    private static bool IsRejected(long offset) => offset % 2 == 0;

    private static long SourceOffset(ConsumeResult<string, byte[]> letter) =>
        long.Parse(letter.Message.Headers.GetLastBytes("__dlq.errors.offset"), null);

    // The answer to an acknowledgement can be lost, so a delivery must suffice.
    private bool IsDone(long offset) => _dead.Contains(offset) || (!IsRejected(offset) && _delivered.Contains(offset));
}
