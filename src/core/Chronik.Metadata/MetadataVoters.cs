using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Chooses the voters of the metadata's Raft group: replaces those that leave, and adds some as the cluster grows.</summary>
internal static class MetadataVoters
{
    private const int DefaultVoters = 3;
    private const int LargeClusterVoters = 5; // For a cluster that was created by 5 or more nodes.

    /// <summary>Returns the next voters. Keeps the current ones, and their order, unless a change is needed.</summary>
    /// <param name="voters">The current voters, at least one.</param>
    /// <param name="formedOf">How many nodes created the cluster.</param>
    /// <param name="isReachable">Whether a broker is reachable now.</param>
    /// <returns>At least one voter. The number drops only if a voter is removed or leaves and no other broker can replace it.</returns>
    public static ImmutableArray<NodeId> Choose(
        MetadataImage image, ImmutableArray<NodeId> voters, int formedOf, Func<NodeId, bool> isReachable)
    {
        // A new voter must be open: live and not draining. The target count below rests on all live brokers, also draining ones.
        List<BrokerImage> spare =
        [
            .. image.Brokers.Values
                .Where(broker => broker.IsOpen && !voters.Contains(broker.Id) && isReachable(broker.Id)).OrderBy(broker => broker.Id.Value),
        ];
        List<NodeId> chosen = [];
        List<NodeId> irreplaceable = [];
        foreach (NodeId voter in voters)
        {
            bool isUnregistered = image.Unregistered.Contains(voter);
            BrokerImage? registered = image.Brokers.GetValueOrDefault(voter);
            bool leaves = isUnregistered || registered is { IsLeaving: true } or { IsStandby: true };
            if (!leaves) chosen.Add(voter);
            else if (spare.Count > 0) chosen.Add(TakeSpare(registered?.DataCenter));
            else if (!isUnregistered) irreplaceable.Add(voter);
        }

        // Leaving voters without a replacement stay only if no other voter would remain.
        if (chosen.Count == 0) chosen = irreplaceable;
        if (chosen.Count == 0) return voters;
        int live = image.Brokers.Values.Count(broker => broker.IsLive);
        int wanted = formedOf >= LargeClusterVoters ? LargeClusterVoters : DefaultVoters;
        int liveRoundedDownToOdd = live % 2 == 0 ? live - 1 : live;
        int targetCount = Math.Min(wanted, liveRoundedDownToOdd);
        int toAdd = Math.Min(targetCount - chosen.Count, spare.Count);
        if ((chosen.Count + toAdd) % 2 == 0) toAdd--; // An even number of voters tolerates no more failures than one voter fewer.
        for (int i = 0; i < toAdd; i++) chosen.Add(TakeSpare(center: null));
        return [.. chosen];

        // Prefer a broker in the same data centre. The centre with the most voters can still change metadata when it is cut off from the
        // others.
        NodeId TakeSpare(string? center)
        {
            int at = Math.Max(0, spare.FindIndex(broker => broker.DataCenter == center)); // Without a match, the first spare broker.
            NodeId taken = spare[at].Id;
            spare.RemoveAt(at);
            return taken;
        }
    }
}
