using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The share groups that read a partition. State of the partition's own log, like its batches. Immutable.</summary>
internal sealed class ShareStates
{
    public static readonly ShareStates Empty = new(
        ImmutableSortedDictionary.Create<string, ShareState>(StringComparer.Ordinal),
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal), bytes: 0);

    // Both include what a leader keeps in addition, because each replica may lead.
    private const int GroupBytes = 512;
    private const int RangeBytes = 128;

    private const byte Finished = 1;
    private const byte Locked = 4;
    private const byte HasException = 0x80; // A flag: a text follows the range.

    private ShareStates(ImmutableSortedDictionary<string, ShareState> groups, ImmutableSortedSet<string> withDead, long bytes)
    {
        Bytes = bytes;
        Groups = groups;
        GroupsWithDeadRecords = withDead;
    }

    /// <summary>By the group's id.</summary>
    public ImmutableSortedDictionary<string, ShareState> Groups { get; }

    /// <summary>The ids of the groups that have dead records.</summary>
    internal ImmutableSortedSet<string> GroupsWithDeadRecords { get; }

    /// <summary>An estimate, for the node's memory account.</summary>
    internal long Bytes { get; }

    /// <summary>True if the state needs the extended format.</summary>
    internal bool IsExtended => Groups.Values.Any(state => state.Dropped.Count > 0 || state.Ranges.Any(range => range.IsExtended));

    public ShareState? Find(string groupId) => Groups.GetValueOrDefault(groupId);

    /// <summary>Applies an entry of the log. Applying several entries a second time, in their order, changes nothing.</summary>
    internal ShareStates With(ShareChange change) => change.Kind switch
    {
        ShareChangeKind.Start => With(change.GroupId, new ShareState(change.Epoch, change.Start, [])),
        ShareChangeKind.Delete => Without(change.GroupId),
        _ => Updated(change),
    };

    private static long BytesOf(string groupId, ShareState? state)
    {
        if (state is null) return 0;
        long bytes = GroupBytes + (sizeof(char) * groupId.Length);
        foreach (ShareRange range in state.Ranges) bytes += RangeBytes + (sizeof(char) * (range.Exception?.Length ?? 0));
        return bytes;
    }

    private ShareStates Without(string groupId) =>
        new(Groups.Remove(groupId), GroupsWithDeadRecords.Remove(groupId), Bytes - BytesOf(groupId, Find(groupId)));

    private ShareStates Updated(ShareChange change)
    {
        if (Find(change.GroupId) is not { } state) return this;
        LeaderEpoch epoch = change.Epoch.Value > state.Epoch.Value ? change.Epoch : state.Epoch;
        DroppedRecords dropped = change.Dropped.Count > 0 ? change.Dropped : state.Dropped;
        ShareState next = state.With(change.Start, change.Ranges);
        long deleted = next.Start == state.Start ? state.DeletedUnfinished : 0;
        bool isMovedByDeletion = change.Start > state.Start && dropped.Count > state.Dropped.Count;
        if (isMovedByDeletion) deleted = state.DeletedUnfinished + (next.Start - state.Start);
        return With(change.GroupId, next with { Epoch = epoch, Dropped = dropped, DeletedUnfinished = deleted });
    }

    private ShareStates With(string groupId, ShareState state) =>
        new(Groups.SetItem(groupId, state),
            state.FirstDead is null ? GroupsWithDeadRecords.Remove(groupId) : GroupsWithDeadRecords.Add(groupId),
            Bytes - BytesOf(groupId, Find(groupId)) + BytesOf(groupId, state));

    internal void WriteTo(BinaryWriter writer)
    {
        bool isExtended = IsExtended;
        writer.Write(Groups.Count);
        foreach ((string id, ShareState state) in Groups)
        {
            writer.Write(id);
            writer.Write(state.Epoch.Value);
            writer.Write(state.Start.Value);
            Write(writer, state.Ranges);
            if (isExtended) state.Dropped.WriteTo(writer);
        }
    }

    internal static ShareStates ReadFrom(BinaryReader reader, bool isExtended)
    {
        ShareStates states = Empty;
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            string id = reader.ReadString();
            LeaderEpoch epoch = new(reader.ReadInt32());
            ShareState state = new(epoch, new KafkaOffset(reader.ReadInt64()), [.. ReadRanges(reader)]);
            DroppedRecords dropped = isExtended ? DroppedRecords.ReadFrom(reader) : default;
            states = states.With(id, state with { Dropped = dropped, DeletedUnfinished = dropped.Count });
        }

        return states;
    }

    internal static void Write(BinaryWriter writer, IReadOnlyCollection<ShareRange> ranges)
    {
        writer.Write(ranges.Count);
        foreach (ShareRange range in ranges)
        {
            writer.Write(range.First.Value);
            writer.Write(range.Next.Value);
            writer.Write(range.Deliveries);
            writer.Write(range switch
            {
                { IsFinished: true } => Finished,
                { IsLocked: true } => Locked,
                { Exception: null } => (byte)range.Death,
                _ => (byte)((byte)range.Death | HasException),
            });
            if (range.Exception is { } exception) writer.Write(exception);
        }
    }

    internal static ShareRange[] ReadRanges(BinaryReader reader)
    {
        ShareRange[] ranges = new ShareRange[reader.ReadInt32()];
        for (int i = 0; i < ranges.Length; i++)
        {
            KafkaOffset first = new(reader.ReadInt64());
            KafkaOffset next = new(reader.ReadInt64());
            short deliveries = reader.ReadInt16();
            byte state = reader.ReadByte();
            ranges[i] = new ShareRange(first, next, deliveries, state == Finished)
            {
                IsLocked = state == Locked,
                Death = state is Finished or Locked ? ShareDeath.None : (ShareDeath)(state & ~HasException),
                Exception = (state & HasException) != 0 ? reader.ReadString() : null,
            };
        }

        return ranges;
    }
}
