using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>ApiVersions: the APIs, versions and features of this broker (KIP-35, KIP-511).</summary>
/// <remarks>
/// Produce is advertised from version 0 although versions 0 to 2 are refused, as in Kafka: older librdkafka gives up on a broker with a
/// higher minimum. The features are the cluster's level, which clients ignore, and versions that follow from the level (KIP-890, KIP-848,
/// KIP-932, KIP-1071). So the level also serves as the epoch of the finalized features.
/// </remarks>
internal sealed class ApiVersionsHandler(GatewayServices services, ApiTable table)
    : ApiHandler<ApiVersionsRequest, ApiVersionsResponse>(services, ApiKey.ApiVersions)
{
    public const string TransactionVersion = "transaction.version";

    /// <summary>Tells clients that they may use the consumer protocol (KIP-848).</summary>
    public const string GroupVersion = "group.version";

    /// <summary>Tells clients that they may use share groups (KIP-932).</summary>
    public const string ShareVersion = "share.version";

    /// <summary>Tells clients that they may use streams groups (KIP-1071).</summary>
    public const string StreamsVersion = "streams.version";

    private const short OldestVersion = 0;
    private const short FirstVersionWithZero = 4; // From this version on, a feature may have the minimum version 0.

    // The values of the four features above.
    private const short NewestTransactions = 2;
    private const short NewestGroups = 1;
    private const short NewestShares = 2; // With dead letters (KIP-1191).
    private const short NewestStreams = 1;

    /// <summary>
    /// The response to a request, and the version in which to encode it. An unknown version gets UNSUPPORTED_VERSION in version 0,
    /// with the supported versions of ApiVersions, so that the client can ask again.
    /// </summary>
    public (ApiVersionsResponse Response, short Version) Answer(short version) => Serves(version)
        ? (Describe(version), version)
        : (new ApiVersionsResponse { ErrorCode = (short)KafkaError.UnsupportedVersion, ApiKeys = [Describe(this)] }, OldestVersion);

    /// <summary>Answers an unknown version.</summary>
    public void AnswerUnknownVersion(Request request)
    {
        (ApiVersionsResponse response, request.ResponseVersion) = Answer(request.Version);
        request.Complete(response);
    }

    protected override void Authorize(ApiVersionsRequest body, RequestAccess<ApiVersionsResponse> access) => access.RequireNothing();

    protected override ValueTask<ApiVersionsResponse> HandleAsync(ApiVersionsRequest body, Request request)
    {
        request.Connection.Software = (body.ClientSoftwareName, body.ClientSoftwareVersion);
        return new(Describe(request.Version));
    }

    protected override ApiVersionsResponse Failure(ApiVersionsRequest body, Request request, KafkaError error) =>
        new() { ErrorCode = (short)error };

    private ApiVersionsResponse Describe(short version)
    {
        ApiVersionsResponse response = new() { ApiKeys = new List<ApiVersionsResponse.ApiVersion>(table.All.Count) };
        foreach (ApiHandler handler in table.All.Where(api => api.IsAdvertised)) response.ApiKeys.Add(Describe(handler));
        MetadataImage metadata = Services.Node.Metadata;
        ProtocolVersions supported =
            metadata.Brokers.TryGetValue(Services.Node.Id, out BrokerImage? self) ? self.Protocol : ProtocolVersions.Current;
        response.SupportedFeatures =
            [new() { Name = FeatureLevel.Name, MinVersion = (short)supported.Min, MaxVersion = (short)supported.Max }];
        response.FinalizedFeatures =
            [new() { Name = FeatureLevel.Name, MinVersionLevel = (short)metadata.Level, MaxVersionLevel = (short)metadata.Level }];
        response.FinalizedFeaturesEpoch = metadata.Level;
        AddFeature(TransactionVersion, NewestTransactions);
        AddFeature(GroupVersion, NewestGroups);
        AddFeature(ShareVersion, NewestShares);
        AddFeature(StreamsVersion, NewestStreams);
        return response;

        void AddFeature(string name, short newest)
        {
            // Java clients before 3.8 fail on a feature with minimum version 0 (KAFKA-17492).
            if (version >= FirstVersionWithZero) response.SupportedFeatures.Add(new() { Name = name, MinVersion = 0, MaxVersion = newest });
            response.FinalizedFeatures.Add(new() { Name = name, MinVersionLevel = newest, MaxVersionLevel = newest });
        }
    }

    private static ApiVersionsResponse.ApiVersion Describe(ApiHandler handler) =>
        new() { ApiKey = (short)handler.Key, MinVersion = handler.MinAdvertisedVersion, MaxVersion = handler.MaxVersion };
}
