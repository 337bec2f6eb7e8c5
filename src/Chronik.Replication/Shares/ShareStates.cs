using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The share groups that read a partition. State of the partition's own log, like its batches. Immutable.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ShareStates
{
    public static readonly ShareStates Empty = new(
        ImmutableSortedDictionary.Create<string, ShareState>(StringComparer.Ordinal),
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal));

    private const byte Finished = 1;

    private ShareStates(ImmutableSortedDictionary<string, ShareState> groups, ImmutableSortedSet<string> withDead)
    {
        Groups = groups;
        GroupsWithDeadRecords = withDead;
    }

    /// <summary>By the group's id.</summary>
    public ImmutableSortedDictionary<string, ShareState> Groups { get; }

    /// <summary>The ids of the groups that have dead records.</summary>
    internal ImmutableSortedSet<string> GroupsWithDeadRecords { get; }

    public ShareState? Find(string groupId) => Groups.GetValueOrDefault(groupId);

    /// <summary>Applies an entry of the log. Applying several entries a second time, in their order, changes nothing.</summary>
    internal ShareStates With(ShareChange change) => change.Kind switch
    {
        ShareChangeKind.Start => With(change.GroupId, new ShareState(change.Epoch, change.Start, [])),
        ShareChangeKind.Delete => new(Groups.Remove(change.GroupId), GroupsWithDeadRecords.Remove(change.GroupId)),
        _ => Updated(change),
    };

    private ShareStates Updated(ShareChange change)
    {
        if (Find(change.GroupId) is not { } state) return this;
        LeaderEpoch epoch = change.Epoch.Value > state.Epoch.Value ? change.Epoch : state.Epoch;
        return With(change.GroupId, state.With(change.Start, change.Ranges) with { Epoch = epoch });
    }

    private ShareStates With(string groupId, ShareState state) =>
        new(Groups.SetItem(groupId, state),
            state.FirstDead is null ? GroupsWithDeadRecords.Remove(groupId) : GroupsWithDeadRecords.Add(groupId));

    internal void WriteTo(BinaryWriter writer)
    {
        writer.Write(Groups.Count);
        foreach ((string id, ShareState state) in Groups)
        {
            writer.Write(id);
            writer.Write(state.Epoch.Value);
            writer.Write(state.Start.Value);
            Write(writer, state.Ranges);
        }
    }

    internal static ShareStates ReadFrom(BinaryReader reader)
    {
        ShareStates states = Empty;
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            string id = reader.ReadString();
            LeaderEpoch epoch = new(reader.ReadInt32());
            states = states.With(id, new ShareState(epoch, new KafkaOffset(reader.ReadInt64()), [.. ReadRanges(reader)]));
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
            writer.Write(range.IsFinished ? Finished : (byte)range.Death);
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
            ShareDeath death = state == Finished ? ShareDeath.None : (ShareDeath)state;
            ranges[i] = new ShareRange(first, next, deliveries, state == Finished) { Death = death };
        }

        return ranges;
    }
}
