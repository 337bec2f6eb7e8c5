using Chronik.Model;

namespace Chronik.Raft;

/// <summary>The memberships in the log, so that the previous one returns when an entry is truncated.</summary>
internal sealed class MembershipHistory
{
    private readonly List<Since> _list = []; // Ascending; the first one is in force at the log's base.

    public MembershipHistory(LogIndex index, Membership membership) => _list.Add(new Since(index, membership));

    public Membership Latest => _list[^1].Membership;

    /// <summary>The entry that brought <see cref="Latest"/>.</summary>
    public LogIndex LatestIndex => _list[^1].Index;

    public void Add(LogIndex index, Membership membership) => _list.Add(new Since(index, membership));

    public Membership At(LogIndex index)
    {
        int i = _list.Count - 1;
        while (_list[i].Index > index) i--;
        return _list[i].Membership;
    }

    /// <returns>True if <see cref="Latest"/> has changed.</returns>
    public bool TruncateFrom(LogIndex index)
    {
        int before = _list.Count;
        while (_list.Count > 1 && _list[^1].Index >= index) _list.RemoveAt(_list.Count - 1);
        return _list.Count != before;
    }

    /// <summary>Drops the memberships that were replaced at or before <paramref name="through"/>.</summary>
    public void Compact(LogIndex through)
    {
        while (_list.Count > 1 && _list[1].Index <= through) _list.RemoveAt(0);
    }

    /// <summary>Adds the membership of a snapshot. Later ones stay if their entries do.</summary>
    public void Install(LogIndex index, Membership membership, bool keepLater)
    {
        if (keepLater) _list.RemoveAll(since => since.Index <= index);
        else _list.Clear();
        _list.Insert(0, new Since(index, membership));
    }

    private readonly record struct Since(LogIndex Index, Membership Membership);
}
