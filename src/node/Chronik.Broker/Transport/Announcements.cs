using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>
/// Lists the partitions that this node leads. Changes are numbered, so each peer is sent only those that it has not heard. Thread-safe.
/// </summary>
internal sealed class Announcements
{
    private readonly Lock _lock = new();
    private readonly Dictionary<PartitionId, Announcement> _current = [];
    private readonly SortedSet<Announcement> _byChange = new(Comparer<Announcement>.Create((a, b) => a.Change.CompareTo(b.Change)));
    private long _lastChange;
    private int _renounced; // The announcements without a location: they say that this node leads a group no longer.

    public long LastChange
    {
        get { lock (_lock) return _lastChange; }
    }

    /// <summary>The number of partitions that this node leads, without the metadata.</summary>
    public int LedCount
    {
        get
        {
            lock (_lock)
            {
                bool leadsMetadata = _current.GetValueOrDefault(PartitionId.Metadata)?.Location is not null;
                return _current.Count - _renounced - (leadsMetadata ? 1 : 0);
            }
        }
    }

    /// <summary>Records that this node leads a group, or with null, that it no longer does. False when nothing changed.</summary>
    public bool Set(PartitionId partitionId, LeaderLocation? location)
    {
        lock (_lock)
        {
            Announcement? known = _current.GetValueOrDefault(partitionId);
            bool wasLeader = known?.Location is not null;
            if (!wasLeader && location is null) return false;
            if (known is not null) Forget(known);
            _lastChange++;
            Announcement announcement = new(_lastChange, partitionId, location);
            _current.Add(partitionId, announcement);
            _byChange.Add(announcement);
            if (location is null) _renounced++;
            return true;
        }
    }

    /// <summary>The oldest changes after <paramref name="heard"/>, in order; at most <paramref name="limit"/>.</summary>
    public ImmutableArray<Announcement> After(long heard, int limit)
    {
        lock (_lock)
        {
            if (heard >= _lastChange) return [];
            // These two are only the bounds of the view: the set compares nothing but the change's number.
            Announcement from = new(heard + 1, default, null);
            Announcement to = new(_lastChange, default, null);
            return [.. _byChange.GetViewBetween(from, to).Take(limit)];
        }
    }

    /// <summary>Forgets the groups that this node stopped leading, up to a change that every peer has heard.</summary>
    public void OnHeardByAll(long byAll)
    {
        lock (_lock)
        {
            if (_renounced == 0) return;
            foreach (Announcement old in _byChange.TakeWhile(a => a.Change <= byAll).Where(a => a.Location is null).ToList())
            {
                _current.Remove(old.Group);
                Forget(old);
            }
        }
    }

    private void Forget(Announcement announcement)
    {
        _byChange.Remove(announcement);
        _current.Remove(announcement.Group);
        if (announcement.Location is null) _renounced--;
    }
}

/// <param name="Location">Null: the node leads the group no longer.</param>
internal sealed record Announcement(long Change, PartitionId Group, LeaderLocation? Location);

/// <summary>Changes of <see cref="Announcements"/> on their way to a peer.</summary>
/// <param name="From">The peer must have heard all changes up to this one.</param>
/// <param name="Through">The last change that the peer has heard after this message.</param>
internal sealed record LeaderChanges(long From, long Through, ImmutableArray<Announcement> Changes) : IPeerRecord
{
    private const int BytesWithoutIsr = FrameFormat.GroupBytes + sizeof(int) + 1; // Group, epoch, ISR count.

    public FrameRecord Kind => FrameRecord.Leaders;

    /// <summary>The size of <c>From</c>, <c>Through</c>, the number of changes, and the changes.</summary>
    public int Bytes =>
        (2 * sizeof(long)) + sizeof(int) + Changes.Sum(c => BytesWithoutIsr + ((c.Location?.Isr.Length ?? 0) * sizeof(int)));

    public void Write(ref FrameWriter writer)
    {
        writer.Long(From);
        writer.Long(Through);
        writer.Int(Changes.Length);
        foreach (Announcement change in Changes)
        {
            writer.Group(change.Group);
            writer.Int(change.Location?.Epoch.Value ?? LeaderEpoch.Unknown.Value);
            ImmutableArray<NodeId> isr = change.Location?.Isr ?? [];
            writer.Byte((byte)isr.Length);
            foreach (NodeId node in isr) writer.Int(node.Value);
        }
    }

    /// <summary>Null when the record is damaged.</summary>
    public static LeaderChanges? Read(ref FrameReader reader, NodeId leader)
    {
        long from = reader.Long();
        long through = reader.Long();
        int count = reader.Count(BytesWithoutIsr);
        ImmutableArray<Announcement>.Builder changes = ImmutableArray.CreateBuilder<Announcement>(count);
        for (int i = 0; i < count; i++)
        {
            PartitionId partitionId = reader.Group();
            LeaderEpoch epoch = new(reader.Int());
            NodeId[] isr = new NodeId[reader.Byte()];
            for (int n = 0; n < isr.Length; n++) isr[n] = new NodeId(reader.Int());
            // The number of a single change is not sent. An unknown epoch means that the node leads the group no longer.
            changes.Add(
                new Announcement(0, partitionId, epoch == LeaderEpoch.Unknown ? null : new LeaderLocation(leader, epoch, [.. isr])));
        }

        return reader.Failed ? null : new LeaderChanges(from, through, changes.MoveToImmutable());
    }
}
