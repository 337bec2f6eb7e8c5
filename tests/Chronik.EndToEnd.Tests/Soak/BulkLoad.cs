using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Model;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>
/// Writes large records without idempotence, as fast as a quota allows. Retention must delete them from the disks and the object store:
/// their bytes are what makes a leak visible to <see cref="Growth"/>.
/// </summary>
internal sealed class BulkLoad(TestCluster cluster) : FeatureLoad(cluster)
{
    private const string Topic = "bulk";
    private const string ClientId = "bulk-writer";

    private readonly byte[] _value = new byte[256 << 10];
    private long _last = -1;
    private int _throttled;

    protected override TimeSpan Pause => TimeSpan.FromMilliseconds(100);

    protected override async Task PrepareAsync()
    {
        await Cluster.Client.CreateTopicAsync(
            Topic, 1, (short)Cluster.Nodes.Count, ("remote.storage.enable", "true"), ("segment.bytes", "1048576"),
            ("retention.bytes", "4194304"), ("local.retention.bytes", "1048576"));
        await Cluster.ChangeAsync("quota", "set", "--client", ClientId, "producer_byte_rate=400kB");
    }

    protected override async Task<bool> StepAsync()
    {
        (KafkaError error, long offset, int throttleMs) = await PlainWrite.SendAsync(Cluster.Client, Topic, _value, ClientId);
        if (Errors.IsRetriable(error)) return false;
        Assert.Equal(KafkaError.None, error);
        Assert.True(offset > _last, $"{Topic} has lost records: offset {offset} was given after {_last}");
        _last = offset;
        if (throttleMs > 0) _throttled++;
        await Task.Delay(throttleMs, Abandoned);
        return true;
    }

    protected override async Task<string> CheckAsync()
    {
        int before = _throttled;
        await Eventually.TrueAsync(async () => await StepAsync() && _throttled > before, "the quota still holds");
        return $"{(_last * _value.Length) >> 20} MiB in plain writes, {_throttled} of them throttled";
    }
}
