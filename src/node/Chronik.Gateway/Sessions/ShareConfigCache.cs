using Chronik.Broker;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Sessions;

/// <summary>The settings of a connection's share group. Each request needs them, so they are parsed only after a change.</summary>
internal sealed class ShareConfigCache(IBrokerNode node)
{
    private readonly WeakReference<MetadataImage?> _image = new(null); // An idle connection must not keep old metadata alive.
    private string? _groupId;
    private ShareTerms _terms = ShareTerms.Default;

    /// <summary>
    /// Outdated metadata may lack share.ordering and share.isolation.level. So every group keeps order then, and gets only committed
    /// records. That may slow it down, but it misses no committed record.
    /// </summary>
    public ShareTerms Of(string groupId) =>
        node.HasLoadedMetadata ? Stored(groupId) : Stored(groupId) with { OrdersByKey = true, ReadsCommitted = true };

    private ShareTerms Stored(string groupId)
    {
        MetadataImage image = node.Metadata;
        if (groupId == _groupId && _image.TryGetTarget(out MetadataImage? parsed) && ReferenceEquals(parsed, image)) return _terms;
        GroupConfig config = GroupConfigs.Parse(image, groupId, node.Id, node.Settings);
        _image.SetTarget(image);
        _groupId = groupId;
        _terms = new ShareTerms
        {
            LockMs = config.ShareLockDurationMs,
            MaxDeliveries = config.ShareDeliveryCountLimit,
            MaxInFlight = config.SharePartitionMaxLocks,
            MayRenew = config.ShareAllowsRenewal,
            ReadsCommitted = config.ShareReadsCommitted,
            OrdersByKey = config.ShareOrdersByKey,
            BackoffMs = config.ShareBackoffMs,
            BackoffMaxMs = config.ShareBackoffMaxMs,
        };
        return _terms;
    }
}
