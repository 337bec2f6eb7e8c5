using System.Buffers.Binary;
using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// The part of a checkpoint that the storage does not interpret: members, epochs and idempotent producers. Little endian; the first byte is
/// the format's version. Version 1 has no members. Version 3 adds transactions, and is written once there was one.
/// </summary>
/// <remarks>
/// In front of that are those <see cref="StateParts"/> that are not empty, each with its format and its length.
/// <para>The parts' formats begin at 4. So the next byte tells whether a part follows, or the version before the members.</para>
/// </remarks>
internal static class ReplicaState
{
    private const byte Version = 2;
    private const byte VersionWithTransactions = 3;
    private const int PartHeaderBytes = 1 + sizeof(int); // The part's format and its length.
    private const byte VersionWithoutMembers = 1;

    public static byte[] Write(Membership members, EpochHistory epochs, ProducerStates producers, StateParts parts)
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        foreach (StatePart part in StateParts.All)
            if (!part.IsEmptyIn(parts)) WritePart(writer, part, parts);
        bool hasTransactions = producers.HasTransactions;
        writer.Write(hasTransactions ? VersionWithTransactions : Version);
        byte[] membership = members.ToBytes();
        writer.Write(membership.Length);
        writer.Write(membership);
        writer.Write(epochs.Starts.Length);
        foreach (EpochStart start in epochs.Starts)
        {
            writer.Write(start.Epoch.Value);
            writer.Write(start.Start.Value);
        }

        producers.WriteTo(writer, hasTransactions);
        writer.Flush();
        return bytes.ToArray();
    }

    /// <summary>Replaces members, epochs and producers in a state.</summary>
    public static byte[] Rewrite(ReadOnlyMemory<byte> state, Membership members, EpochHistory epochs, ProducerStates producers) =>
        Write(members, epochs, producers, ReadParts(state));

    public static StateParts ReadParts(ReadOnlyMemory<byte> state) => StateParts.Read(part => FindPart(state, part));

    /// <summary>Fills <paramref name="producers"/>, and returns the rest. Old checkpoints have no members (null).</summary>
    /// <exception cref="InvalidDataException">The state has an unknown version, or is damaged.</exception>
    public static (Membership? Members, EpochHistory Epochs) Read(ReadOnlyMemory<byte> state, ProducerStates producers)
    {
        if (state.IsEmpty) return (null, EpochHistory.Empty);
        while (FirstPart(state) is not null) state = SkipPart(state);
        using BinaryReader reader = new(new MemoryStream(state.ToArray(), writable: false));
        byte version = reader.ReadByte();
        if (version is < VersionWithoutMembers or > VersionWithTransactions)
        {
            throw new InvalidDataException(
                $"the checkpoint's state has format {version}, this version reads up to {StateParts.All[0].Format}");
        }

        Membership? members = version == VersionWithoutMembers ? null : Membership.Read(reader.ReadBytes(reader.ReadInt32()));
        ImmutableArray<EpochStart>.Builder starts = ImmutableArray.CreateBuilder<EpochStart>();
        for (int left = reader.ReadInt32(); left > 0; left--)
            starts.Add(new EpochStart(new LeaderEpoch(reader.ReadInt32()), new KafkaOffset(reader.ReadInt64())));
        producers.ReadFrom(reader, version >= VersionWithTransactions);
        return (members, new EpochHistory(starts.ToImmutable()));
    }

    private static void WritePart(BinaryWriter writer, StatePart part, StateParts parts)
    {
        using MemoryStream bytes = new();
        using BinaryWriter content = new(bytes);
        part.WriteTo(content, parts);
        content.Flush();
        writer.Write(part.Format);
        writer.Write((int)bytes.Length);
        writer.Write(bytes.ToArray());
    }

    private static BinaryReader? FindPart(ReadOnlyMemory<byte> state, StatePart wanted)
    {
        for (; FirstPart(state) is { } part; state = SkipPart(state))
            if (part == wanted) return new BinaryReader(new MemoryStream(state[PartHeaderBytes..].ToArray(), writable: false));
        return null;
    }

    /// <summary>Null if the state begins with no known part.</summary>
    private static StatePart? FirstPart(ReadOnlyMemory<byte> state)
    {
        foreach (StatePart part in StateParts.All)
            if (state.Length > PartHeaderBytes && state.Span[0] == part.Format) return part;
        return null;
    }

    private static ReadOnlyMemory<byte> SkipPart(ReadOnlyMemory<byte> state)
    {
        int length = BinaryPrimitives.ReadInt32LittleEndian(state.Span[1..]);
        return length >= 0 && length < state.Length - PartHeaderBytes
            ? state[(PartHeaderBytes + length)..]
            : throw new InvalidDataException($"a part of the checkpoint's state has {length} bytes, {state.Length} are there");
    }
}
