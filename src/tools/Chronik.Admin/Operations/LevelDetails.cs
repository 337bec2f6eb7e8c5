using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>The level of a cluster's formats: chronik.level, or metadata.version in Apache Kafka.</summary>
/// <param name="Newest">The highest level that all running brokers know.</param>
internal sealed record LevelDetails(string Feature, int Level, int Newest)
{
    private const string KafkaFeature = "metadata.version";
    private const short UpdateVersion = 1;

    /// <exception cref="ClientException">The cluster has no level.</exception>
    public static async Task<LevelDetails> ReadAsync(KafkaCluster cluster)
    {
        string feature = await ClusterLevel.IsChronikAsync(await cluster.AnyBrokerAsync()) ? FeatureLevel.Name : KafkaFeature;
        List<ApiVersionsResponse> all = [];
        foreach (int broker in await cluster.BrokerIdsAsync())
        {
            try
            {
                all.Add(await ClusterLevel.FeaturesAsync(await cluster.BrokerAsync(broker)));
            }
            catch (ConnectionLostException)
            {
                // A broker that has just stopped is still listed. The controller checks its levels before a change.
            }
        }

        int? level = all.SelectMany(one => one.FinalizedFeatures).Where(one => one.Name == feature).Max(one => (int?)one.MaxVersionLevel);
        int? newest = all.SelectMany(one => one.SupportedFeatures).Where(one => one.Name == feature).Min(one => (int?)one.MaxVersion);
        return level is null || newest is null
            ? throw new ClientException($"no broker that answers names {feature}")
            : new LevelDetails(feature, level.Value, newest.Value);
    }

    /// <param name="isDry">True to let the cluster only check the change.</param>
    /// <exception cref="ClientException">The cluster refuses.</exception>
    public async Task RaiseAsync(KafkaCluster cluster, short level, bool isDry)
    {
        UpdateFeaturesResponse answer = await (await cluster.AnyBrokerAsync()).AskAsync(new UpdateFeaturesRequest
        {
            FeatureUpdates = [new() { Feature = Feature, MaxVersionLevel = level }],
            TimeoutMs = cluster.TimeoutMs,
            ValidateOnly = isDry,
        }, UpdateVersion);
        Refusal.ThrowIfError($"level {level}", answer.ErrorCode, answer.ErrorMessage);
        foreach (UpdateFeaturesResponse.UpdatableFeatureResult result in answer.Results)
            Refusal.ThrowIfError($"level {level}", result.ErrorCode, result.ErrorMessage);
    }
}
