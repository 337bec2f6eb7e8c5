using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>
/// Where a plan leaves the objects of former clusters. The store may have later objects of theirs, which a recovery has left behind. These
/// must not fill a gap, because the recovered cluster never had their records.
/// </summary>
/// <param name="Epoch">A leader epoch of the recovered cluster.</param>
/// <param name="Offset">The plan has no object of an earlier cluster after this offset.</param>
internal sealed record FormerEnd(int Epoch, long Offset)
{
    /// <summary>One for each recovered cluster that has uploaded some of these ranges.</summary>
    public static IEnumerable<FormerEnd> AllIn(IEnumerable<RemoteRange> chosen)
    {
        RemoteRange lastUpload = default; // Its epoch is one of the store's first cluster.
        KafkaOffset? end = null;
        foreach (RemoteRange range in chosen)
        {
            if (!range.IsRewritten)
            {
                if (!range.IsOfSameCluster(lastUpload)) yield return new FormerEnd(range.Epoch.Value, (end ?? range.First).Value);
                lastUpload = range;
            }

            end = range.Next;
        }
    }

    public bool IsPassedBy(RemoteRange range) => range.IsOfClusterBefore(Epoch) && range.Next.Value > Offset;

    public bool Divides(RemoteRange range) => IsPassedBy(range) && range.First.Value < Offset;

    public RemoteRange Shorten(RemoteRange range) => range with { Next = new KafkaOffset(Offset) };
}
