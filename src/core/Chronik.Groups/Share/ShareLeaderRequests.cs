using Chronik.Model;

namespace Chronik.Groups;

/// <summary>Requests to the leaders of partitions, each with the callback for its responses.</summary>
internal sealed class ShareLeaderRequests(GroupTable table)
{
    private readonly Dictionary<long, Action<IReadOnlyList<ShareAnswer>>> _waiting = [];
    private long _lastId;

    /// <param name="answered">Gets one answer for each partition.</param>
    public void Send(
        string groupId, ShareOrderKind kind, IReadOnlyList<SharePlace> partitions, Action<IReadOnlyList<ShareAnswer>> answered)
    {
        if (partitions.Count == 0)
        {
            answered([]);
            return;
        }

        _lastId++;
        _waiting.Add(_lastId, answered);
        bool isNew = !table.TryFind(groupId, out ShareMembership? known) || known.IsNew;
        table.Effects.Orders.Add(new ShareOrder(_lastId, groupId, kind, partitions) { IsNewGroup = isNew });
    }

    public void OnAnswered(long id, IReadOnlyList<ShareAnswer> answers)
    {
        if (_waiting.Remove(id, out Action<IReadOnlyList<ShareAnswer>>? answered)) answered(answers);
    }
}
