using System.Buffers.Binary;
using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Raft;

/// <summary>
/// The members of a group (Raft paper, section 6; thesis, chapter 4). In force from the moment when its entry is appended; if the entry is
/// truncated, the previous membership is in force again. Immutable, compared by value.
/// </summary>
internal sealed record Membership
{
    private const byte Version = 1;
    private const int ListCount = 3; // Voters, outgoing voters and learners.

    /// <summary>No member is known yet. A node with this membership follows any leader, and never starts an election.</summary>
    public static readonly Membership Empty = new([]);

    /// <param name="voters">Distinct nodes, the preferred leader first.</param>
    /// <exception cref="ArgumentException">A node is invalid or repeated, a voter is a learner, or no member is a voter.</exception>
    public Membership(ImmutableArray<NodeId> voters, ImmutableArray<NodeId> outgoing = default, ImmutableArray<NodeId> learners = default)
    {
        Voters = voters.IsDefault ? [] : voters;
        Outgoing = outgoing.IsDefault ? [] : outgoing;
        Learners = learners.IsDefault ? [] : learners;
        if (!AreDistinct(Voters) || !AreDistinct(Outgoing) || !AreDistinct(Learners))
            throw new ArgumentException($"members must be distinct nodes, not {this}");
        if (Voters.IsEmpty && !(Outgoing.IsEmpty && Learners.IsEmpty))
            throw new ArgumentException($"a membership with any member needs a voter, not {this}");
        foreach (NodeId learner in Learners)
            if (Voters.Contains(learner)) throw new ArgumentException($"a voter cannot be a learner too: {this}");
    }

    /// <summary>The nodes whose majority elects and commits, in order of preference: the first one leads if it can.</summary>
    public ImmutableArray<NodeId> Voters { get; }

    /// <summary>Previous voters, whose majority is needed in the joint configuration (thesis, 4.3). Some may be learners now.</summary>
    public ImmutableArray<NodeId> Outgoing { get; }

    /// <summary>Nodes that receive all entries and have no vote (thesis, 4.2.1).</summary>
    public ImmutableArray<NodeId> Learners { get; }

    /// <summary>Every member once: voters, previous voters, learners.</summary>
    public ImmutableArray<NodeId> All => IsJoint || !Learners.IsEmpty ? [.. Voters.Union(Outgoing).Union(Learners)] : Voters;

    public bool IsJoint => !Outgoing.IsEmpty;

    /// <summary>True if a node's vote counts, in either majority.</summary>
    public bool IsVoter(NodeId node) => Voters.Contains(node) || Outgoing.Contains(node);

    public bool Contains(NodeId node) => IsVoter(node) || Learners.Contains(node);

    /// <summary>The payload of an entry: the version, then three lists with their lengths.</summary>
    public byte[] ToBytes()
    {
        byte[] bytes = new byte[1 + (sizeof(int) * (ListCount + Voters.Length + Outgoing.Length + Learners.Length))];
        bytes[0] = Version;
        Span<byte> rest = bytes.AsSpan(1);
        Write(ref rest, Voters);
        Write(ref rest, Outgoing);
        Write(ref rest, Learners);
        return bytes;
    }

    /// <exception cref="InvalidDataException">The bytes have another version, or are damaged.</exception>
    public static Membership Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) throw new InvalidDataException("the membership is empty");
        if (bytes[0] != Version) throw new InvalidDataException($"a membership of version {bytes[0]}; this node reads {Version}");
        bytes = bytes[1..];
        ImmutableArray<NodeId> voters = ReadNodes(ref bytes);
        ImmutableArray<NodeId> outgoing = ReadNodes(ref bytes);
        ImmutableArray<NodeId> learners = ReadNodes(ref bytes);
        if (!bytes.IsEmpty) throw new InvalidDataException($"the membership has {bytes.Length} extra bytes");
        try
        {
            return new Membership(voters, outgoing, learners);
        }
        catch (ArgumentException failure)
        {
            throw new InvalidDataException(failure.Message, failure);
        }
    }

    public bool Equals(Membership? other) =>
        other is not null && Voters.AsSpan().SequenceEqual(other.Voters.AsSpan())
        && Outgoing.AsSpan().SequenceEqual(other.Outgoing.AsSpan()) && Learners.AsSpan().SequenceEqual(other.Learners.AsSpan());

    public override int GetHashCode()
    {
        HashCode hash = default;
        foreach (NodeId node in Voters) hash.Add(node);
        foreach (NodeId node in Outgoing) hash.Add(node);
        foreach (NodeId node in Learners) hash.Add(node);
        return hash.ToHashCode();
    }

    /// <summary>For logs and transcripts: <c>[1 2 3] outgoing [1 2] learners [4]</c>.</summary>
    public override string ToString() =>
        $"[{string.Join(' ', Voters)}]" + (Outgoing.IsEmpty ? "" : $" outgoing [{string.Join(' ', Outgoing)}]")
        + (Learners.IsEmpty ? "" : $" learners [{string.Join(' ', Learners)}]");

    private static bool AreDistinct(ImmutableArray<NodeId> nodes)
    {
        for (int i = 0; i < nodes.Length; i++)
            if (!nodes[i].IsSome || nodes.IndexOf(nodes[i]) != i) return false;
        return true;
    }

    private static void Write(ref Span<byte> to, ImmutableArray<NodeId> nodes)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to, nodes.Length);
        to = to[sizeof(int)..];
        foreach (NodeId node in nodes)
        {
            BinaryPrimitives.WriteInt32LittleEndian(to, node.Value);
            to = to[sizeof(int)..];
        }
    }

    private static ImmutableArray<NodeId> ReadNodes(ref ReadOnlySpan<byte> from)
    {
        int count = from.Length < sizeof(int) ? -1 : BinaryPrimitives.ReadInt32LittleEndian(from);
        if (count < 0 || count > (from.Length - sizeof(int)) / sizeof(int)) throw new InvalidDataException("the membership is cut off");
        ImmutableArray<NodeId>.Builder nodes = ImmutableArray.CreateBuilder<NodeId>(count);
        for (int i = 1; i <= count; i++) nodes.Add(new NodeId(BinaryPrimitives.ReadInt32LittleEndian(from[(sizeof(int) * i)..])));
        from = from[(sizeof(int) * (count + 1))..];
        return nodes.MoveToImmutable();
    }
}
