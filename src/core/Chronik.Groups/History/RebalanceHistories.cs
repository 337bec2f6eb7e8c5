using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// The rebalances of a coordinator's groups, in memory only. When <see cref="GroupMemory"/> has no room for more, the groups that have been
/// calm for longest lose theirs.
/// </summary>
internal sealed class RebalanceHistories(GroupTable table)
{
    /// <summary>Other coordinators of the node may have used up the room. A storm here must still keep its count.</summary>
    private const int KeptMin = 8;

    private readonly Dictionary<string, LinkedListNode<RebalanceHistory>> _byGroup = [];
    private readonly LinkedList<RebalanceHistory> _calmestFirst = [];

    private GroupMemory Memory => table.Limits.Memory;

    public void Add(string groupId, RebalanceEvent change)
    {
        RebalanceHistory history = Remove(groupId) ?? new RebalanceHistory(groupId);
        RebalanceEvent clean = new(
            change.Cause, ClientText.Clean(change.MemberId), ClientText.Clean(change.ClientId), change.Host.TrimStart('/'),
            string.IsNullOrEmpty(change.Reason) ? null : ClientText.Clean(change.Reason));
        table.Effects.Rebalances.Add((groupId, history.Add(clean, table.Now, table.TopicsChangedAtMs)));
        _byGroup[groupId] = _calmestFirst.AddLast(history);
        Memory.AddRebalances(history.Bytes);
        while (Memory.HasTooManyRebalances && _calmestFirst.Count > KeptMin) Remove(_calmestFirst.First!.Value.GroupId);
    }

    public RebalanceHistory? Remove(string groupId)
    {
        if (!_byGroup.Remove(groupId, out LinkedListNode<RebalanceHistory>? entry)) return null;
        _calmestFirst.Remove(entry);
        Memory.AddRebalances(-entry.Value.Bytes);
        return entry.Value;
    }

    public void Clear()
    {
        while (_calmestFirst.First is { } first) Remove(first.Value.GroupId);
    }

    /// <summary>Adds the rebalances to the description of a group of any type.</summary>
    public void Describe(DescribeGroupsResponse.DescribedGroup group)
    {
        if (_byGroup.GetValueOrDefault(group.GroupId)?.Value is not { } history) return;
        RebalanceEvent? storm = history.Storm(table.Now);
        group.RecentRebalances = history.Recent(table.Now).Count();
        IEnumerable<RebalanceEvent> shown = history.NewestFirst
            .Where((one, place) => place < RebalanceHistory.ShownMax || ReferenceEquals(one, storm));
        foreach (RebalanceEvent change in shown)
        {
            group.Rebalances.Add(new()
            {
                TimeMs = change.AtMs,
                Cause = change.Cause,
                MemberId = change.MemberId,
                ClientId = change.ClientId,
                ClientHost = change.Host,
                Reason = change.Reason,
                Repeats = change.Repeats,
                IsStorm = ReferenceEquals(change, storm),
            });
        }
    }
}
