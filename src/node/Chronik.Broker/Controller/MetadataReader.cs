using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>Reads the current metadata. This node's published metadata may be slightly older.</summary>
internal sealed class MetadataReader(LocalPartitions partitions, PublishedMetadata published)
{
    /// <summary>The metadata with everything that was committed before the call; null after a timeout.</summary>
    public async Task<MetadataImage?> ReadAsync()
    {
        if (partitions.Find(PartitionId.Metadata) is not { } log) return null;
        if (!await log.ConfirmReadAsync().ConfigureAwait(false)) return null;
        try
        {
            await published.WaitForAsync(log.View.HighWatermark, LocalAsk.Timeout).ConfigureAwait(false);
            return published.Image;
        }
        catch (TimeoutException)
        {
            return null;
        }
    }
}
