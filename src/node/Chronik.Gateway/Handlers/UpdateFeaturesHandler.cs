using Chronik.Broker.Controller;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>UpdateFeatures: raises the cluster's level, once all brokers support it (KIP-584, KIP-778).</summary>
/// <remarks>
/// The level is the only feature that can be changed. It can never be lowered, because older brokers cannot read data of a
/// higher level. Either all updates are applied or none. The first error is the error of the response. Before version 2, each
/// feature's result repeats that error.
/// </remarks>
internal sealed class UpdateFeaturesHandler(GatewayServices services)
    : ApiHandler<UpdateFeaturesRequest, UpdateFeaturesResponse>(services, ApiKey.UpdateFeatures)
{
    private const sbyte Upgrade = 1;
    private const sbyte UnsafeDowngrade = 3; // 2 is a safe downgrade.

    protected override void Authorize(UpdateFeaturesRequest body, RequestAccess<UpdateFeaturesResponse> access) =>
        access.Require(AclOperation.Alter, AclResource.Cluster);

    protected override async ValueTask<UpdateFeaturesResponse> HandleAsync(UpdateFeaturesRequest body, Request request)
    {
        foreach (UpdateFeaturesRequest.FeatureUpdateKey update in body.FeatureUpdates)
            if (RefusalOf(update) is { } reason)
            {
                string message = $"Invalid update version {update.MaxVersionLevel} for feature {update.Feature}. {reason}";
                return Answer(body, request, KafkaError.InvalidUpdateVersion, message);
            }

        // If a request names the feature more than once, the last update counts, as in a map.
        if (body.FeatureUpdates.Count == 0) return Answer(body, request, KafkaError.None, null);
        ChangeLevel command = new(body.FeatureUpdates[^1].MaxVersionLevel, body.ValidateOnly);
        try
        {
            IReadOnlyList<ItemResult> results =
                await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeoutFor(body.TimeoutMs)).ConfigureAwait(false);
            return Answer(body, request, results[0].Error, results[0].Message);
        }
        catch (MetadataAppendException e) when (e.Error == KafkaError.UnsupportedVersion)
        {
            return Answer(body, request, KafkaError.FeatureUpdateFailed, e.Message);
        }
    }

    protected override UpdateFeaturesResponse Failure(UpdateFeaturesRequest body, Request request, KafkaError error) =>
        Answer(body, request, error, TextOf(error));

    /// <summary>Finds errors that need no controller.</summary>
    private string? RefusalOf(UpdateFeaturesRequest.FeatureUpdateKey update)
    {
        if (update.UpgradeType is < Upgrade or > UnsafeDowngrade) return "The controller does not support the given upgrade type.";
        if (update.Feature is ApiVersionsHandler.TransactionVersion or ApiVersionsHandler.GroupVersion or ApiVersionsHandler.ShareVersion
            or ApiVersionsHandler.StreamsVersion)
            return $"It follows from {FeatureLevel.Name}; update that.";
        if (update.Feature != FeatureLevel.Name) return $"The feature is unknown; only {FeatureLevel.Name} can be updated.";
        return update.UpgradeType != Upgrade && update.MaxVersionLevel > Services.Node.Metadata.Level
            ? "Can't downgrade to a newer version."
            : null;
    }

    private static UpdateFeaturesResponse Answer(UpdateFeaturesRequest body, Request request, KafkaError error, string? message)
    {
        if (request.Version >= 2)
            return new UpdateFeaturesResponse
            {
                ErrorCode = (short)error,
                ErrorMessage = error == KafkaError.None
                    ? null
                    : $"The update failed for all features since the following feature had an error: {message}",
            };
        return new UpdateFeaturesResponse
        {
            ErrorCode = (short)error,
            ErrorMessage = error == KafkaError.None ? null : message,
            Results =
            [
                .. body.FeatureUpdates.Select(update => new UpdateFeaturesResponse.UpdatableFeatureResult
                {
                    Feature = update.Feature,
                    ErrorCode = (short)error,
                    ErrorMessage = message,
                }),
            ],
        };
    }
}
