using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>Tells Chronik from other Kafka brokers, by the feature chronik.level.</summary>
internal static class ClusterLevel
{
    private static readonly RequestVersions FeaturesVersions = new(0, 3); // Before version 3, a broker seems to have no features.

    public static async Task<bool> IsChronikAsync(ClientConnection broker, TimeSpan? patience = null) =>
        (await FeaturesAsync(broker, patience)).SupportedFeatures.Exists(one => one.Name == FeatureLevel.Name);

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

    // Kafka refuses the request without a name and a version.
    public static Task<ApiVersionsResponse> FeaturesAsync(ClientConnection broker, TimeSpan? patience = null) =>
        broker.AskAsync(new ApiVersionsRequest { ClientSoftwareName = "chronik", ClientSoftwareVersion = "1" }, FeaturesVersions, patience);
}
