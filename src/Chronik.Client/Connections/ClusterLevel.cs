using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>The level of a cluster's formats: chronik.level, or metadata.version in Apache Kafka.</summary>
/// <param name="Newest">The highest level that all running brokers know.</param>
internal sealed record ClusterLevel(string Feature, int Level, int Newest)
{
    private const string KafkaFeature = "metadata.version";
    private const short UpdateVersion = 1;

    private static readonly RequestVersions FeaturesVersions = new(0, 3); // Before version 3, a broker seems to have no features.

    public static async Task<bool> IsChronikAsync(ClientConnection broker) =>
        (await FeaturesAsync(broker)).SupportedFeatures.Exists(one => one.Name == FeatureLevel.Name);

    /// <param name="what">The feature that only Chronik has, as the start of a sentence.</param>
    /// <exception cref="ClientException">The cluster is not Chronik, or too old for this version.</exception>
    public static async Task RequireChronikAsync(ClientConnection broker, string what)
    {
        short? level = (await FeaturesAsync(broker)).FinalizedFeatures.Find(one => one.Name == FeatureLevel.Name)?.MaxVersionLevel;
        if (level >= FeatureLevel.Oldest) return;
        string actual = level is null ? "is not Chronik" : $"is at level {level}. Upgrade it first";
        throw new ClientException(
            $"{what} needs a Chronik cluster at level {FeatureLevel.Oldest} or higher, but {broker.Address} {actual}.");
    }

    /// <exception cref="ClientException">The cluster has no level.</exception>
    public static async Task<ClusterLevel> ReadAsync(KafkaCluster cluster)
    {
        string feature = await IsChronikAsync(await cluster.AnyBrokerAsync()) ? FeatureLevel.Name : KafkaFeature;
        List<ApiVersionsResponse> all = [];
        foreach (int broker in await cluster.BrokerIdsAsync())
        {
            try
            {
                all.Add(await FeaturesAsync(await cluster.BrokerAsync(broker)));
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
            : new ClusterLevel(feature, level.Value, newest.Value);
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

    // Kafka refuses the request without a name and a version.
    private static Task<ApiVersionsResponse> FeaturesAsync(ClientConnection broker) =>
        broker.AskAsync(new ApiVersionsRequest { ClientSoftwareName = "chronik", ClientSoftwareVersion = "1" }, FeaturesVersions);
}
