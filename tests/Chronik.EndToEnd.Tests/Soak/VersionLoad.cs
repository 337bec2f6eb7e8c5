using System.Text;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>Two producers race for each version of a key. Exactly one must win, and any node must then show that version.</summary>
internal sealed class VersionLoad(TestCluster cluster) : FeatureLoad(cluster)
{
    private const string Topic = "accounts";
    private const int Keys = 10;

    private readonly List<string> _winners = [];
    private IProducer<string, string>[] _racers = [];

    protected override Task PrepareAsync()
    {
        _racers = [NewProducer<string>(), NewProducer<string>()];
        return Cluster.Client.CreateTopicAsync(Topic, 1, 3, ("key.index", "versions"), ("remote.storage.enable", "true"));
    }

    protected override async Task<bool> StepAsync()
    {
        string key = $"k{_winners.Count % Keys}";
        int version = (_winners.Count / Keys) + 1;
        string?[] written = await Task.WhenAll(WriteAsync(0, key, version), WriteAsync(1, key, version));
        _winners.Add(Assert.Single(written.OfType<string>()));
        if (await KeyVersion.ReadAsync(Cluster, Topic, key) is not { } shown) return false;
        Assert.Equal(version, shown);
        return true;
    }

    protected override async Task<string> CheckAsync()
    {
        List<ConsumeResult<string, byte[]>> stored = await TopicTail.ReadAllAsync(Cluster.Brokers, Topic);
        Assert.Equal(_winners, stored.Select(record => Encoding.UTF8.GetString(record.Message.Value)));
        return $"{stored.Count} versions";
    }

    /// <summary>Returns the written value, or null after a conflict.</summary>
    private async Task<string?> WriteAsync(int racer, string key, int version)
    {
        try
        {
            string value = $"version {version} of {key} by {racer}";
            Headers headers = [new Header("chronik.version", Encoding.UTF8.GetBytes($"{version}"))];
            await _racers[racer].ProduceAsync(Topic, new() { Key = key, Value = value, Headers = headers }, Abandoned);
            return value;
        }
        catch (KafkaException failure) when (failure.Error.Code == ErrorCode.PolicyViolation)
        {
            return null;
        }
    }
}
