using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The share groups that read a partition. State of the partition's own log, like its batches. Immutable.</summary>
public sealed class ShareStates
{
    public static readonly ShareStates Empty = new(ImmutableSortedDictionary.Create<string, ShareState>(StringComparer.Ordinal));

    private ShareStates(ImmutableSortedDictionary<string, ShareState> groups) => Groups = groups;

    /// <summary>By the group's id.</summary>
    public ImmutableSortedDictionary<string, ShareState> Groups { get; }

    public ShareState? Find(string groupId) => Groups.GetValueOrDefault(groupId);

    /// <summary>Applies an entry of the log. Applying several entries a second time, in their order, changes nothing.</summary>
    internal ShareStates With(ShareChange change) => change.Kind switch
    {
        ShareChangeKind.Start => new(Groups.SetItem(change.GroupId, new ShareState(change.Epoch, change.Start, []))),
        ShareChangeKind.Delete => new(Groups.Remove(change.GroupId)),
        _ => Updated(change),
    };

    private ShareStates Updated(ShareChange change)
    {
        if (Find(change.GroupId) is not { } state) return this;
        LeaderEpoch epoch = change.Epoch.Value > state.Epoch.Value ? change.Epoch : state.Epoch;
        return new(Groups.SetItem(change.GroupId, state.With(change.Start, change.Ranges) with { Epoch = epoch }));
    }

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
        ImmutableSortedDictionary<string, ShareState>.Builder groups = Empty.Groups.ToBuilder();
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            string id = reader.ReadString();
            LeaderEpoch epoch = new(reader.ReadInt32());
            groups.Add(id, new ShareState(epoch, new KafkaOffset(reader.ReadInt64()), [.. ReadRanges(reader)]));
        }

        return new(groups.ToImmutable());
    }

    internal static void Write(BinaryWriter writer, IReadOnlyCollection<ShareRange> ranges)
    {
        writer.Write(ranges.Count);
        foreach (ShareRange range in ranges)
        {
            writer.Write(range.First.Value);
            writer.Write(range.Next.Value);
            writer.Write(range.Deliveries);
            writer.Write(range.IsFinished);
        }
    }

    internal static ShareRange[] ReadRanges(BinaryReader reader)
    {
        ShareRange[] ranges = new ShareRange[reader.ReadInt32()];
        for (int i = 0; i < ranges.Length; i++)
        {
            KafkaOffset first = new(reader.ReadInt64());
            KafkaOffset next = new(reader.ReadInt64());
            ranges[i] = new ShareRange(first, next, reader.ReadInt16(), reader.ReadBoolean());
        }

        return ranges;
    }
}
