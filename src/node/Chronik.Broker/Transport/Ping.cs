using System.Text;
using Chronik.Broker.Fitness;
using Chronik.Broker.Liveness;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>A record in a frame that is not a Raft message.</summary>
internal interface IPeerRecord
{
    FrameRecord Kind { get; }

    /// <summary>Size without the record's header.</summary>
    int Bytes { get; }

    /// <summary>A part of the record in a pooled buffer, which is retained while the record waits.</summary>
    BufferSlice Payload => BufferSlice.Empty;

    /// <summary>True for a record that lets all others on its lane pass, and that is dropped when much is waiting.</summary>
    bool YieldsToOthers => false;

    /// <summary>Must write exactly <see cref="Bytes"/> bytes.</summary>
    void Write(ref FrameWriter writer);
}

/// <summary>Shows that the sender runs, and confirms pings and announcements of the receiver.</summary>
/// <param name="Heard">The receiver's last leader announcement that the sender has heard.</param>
/// <param name="Followed">The first metadata record that the sender has not applied (<see cref="PeerHub.Followed"/>).</param>
internal sealed record Ping(PingTimes Times, long Heard, KafkaOffset Followed) : IPeerRecord
{
    /// <see cref="Followed"/> of old nodes, whose pings do not say it.
    private static readonly KafkaOffset FollowedOfOldNode = new(long.MaxValue);

    /// <see cref="PingTimes.Number"/> of old nodes, whose pings do not say it.
    private const long NumberOfOldNode = -1;

    /// Bytes that are always 0. By them, nodes of level 4 know that the sender takes no <see cref="FrameRecord.RelayedPings"/>.
    private const int ReservedBytes = 2 * sizeof(long);

    private const int DiskBytes = 2 * sizeof(long);
    private const long NoTime = -1;

    /// <summary>The sender's disk. Null from old nodes, which do not measure it.</summary>
    public DiskReport? Disk { get; init; }

    /// <summary>The time of day on the sender's machine, in milliseconds since 1970. Null below level 6.</summary>
    public long? ClockMs { get; init; }

    /// <summary>The sender's chronik.raft.election-timeout. Null below level 6.</summary>
    public long? ElectionTimeoutMs { get; init; }

    /// <summary>The sender's verdict on itself, whose disk is <see cref="Disk"/>. Null below level 8.</summary>
    public FitnessReport? Fitness { get; init; }

    public FrameRecord Kind => FrameRecord.Ping;

    /// <summary>The size of the fields, in the order of <see cref="Write"/>.</summary>
    public int Bytes => (5 * sizeof(long)) + ReservedBytes + DiskBytes + (HasLevel6Fields ? 2 * sizeof(long) : 0) + FitnessBytes;

    private bool HasLevel6Fields => ClockMs is not null || ElectionTimeoutMs is not null || Fitness is not null;

    private int FitnessBytes => Fitness is null ? 0 : 2 + sizeof(long) + sizeof(int) + Encoding.UTF8.GetByteCount(Fitness.Problem ?? "");

    public void Write(ref FrameWriter writer)
    {
        writer.Long(Times.SentAt);
        writer.Long(Times.Echo);
        writer.Long(Heard);
        writer.Long(Followed.Value);
        writer.Long(Times.Number);
        writer.Zeros(ReservedBytes);
        writer.Long(Disk?.SyncTime?.Ticks ?? NoTime);
        writer.Long(Disk?.SlowerThan?.Ticks ?? NoTime);
        if (!HasLevel6Fields) return;
        writer.Long(ClockMs ?? -1); // Read turns -1 back into null.
        writer.Long(ElectionTimeoutMs ?? -1);
        if (Fitness is not null) WriteFitness(Fitness, ref writer);
    }

    public static Ping? Read(ref FrameReader reader)
    {
        long sentAt = reader.Long();
        long echo = reader.Long();
        long heard = reader.Long();
        // The pings of older nodes end earlier, so each further field is optional.
        KafkaOffset followed = reader.Left > 0 ? new KafkaOffset(reader.Long()) : FollowedOfOldNode;
        long number = reader.Left > 0 ? reader.Long() : NumberOfOldNode;
        if (reader.Left > 0) reader.Take(ReservedBytes);
        DiskReport? disk = reader.Left > 0 ? new DiskReport(TimeOf(reader.Long()), TimeOf(reader.Long())) : null;
        long? clockMs = reader.Left > 0 ? reader.Long() : null;
        if (clockMs < 0 || clockMs > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()) clockMs = null;
        long? timeoutMs = reader.Left > 0 ? reader.Long() : null;
        if (timeoutMs is <= 0 or > int.MaxValue) timeoutMs = null;
        FitnessReport? fitness = reader.Left > 0 ? ReadFitness(ref reader, disk) : null;
        if (reader.Failed) return null;
        PingTimes times = new(sentAt, echo, number);
        return new Ping(times, heard, followed) { Disk = disk, ClockMs = clockMs, ElectionTimeoutMs = timeoutMs, Fitness = fitness };
    }

    private static void WriteFitness(FitnessReport fitness, ref FrameWriter writer)
    {
        writer.Byte((byte)fitness.Reason);
        writer.Byte(fitness.IsStalled ? (byte)1 : (byte)0);
        writer.Long(fitness.LongestWait.Ticks);
        byte[] problem = fitness.Problem is null ? [] : Encoding.UTF8.GetBytes(fitness.Problem);
        writer.Int(problem.Length);
        writer.Bytes(problem);
    }

    /// <summary>A reason that a later version has added counts as unfit, too.</summary>
    private static FitnessReport ReadFitness(ref FrameReader reader, DiskReport? disk)
    {
        UnfitReason reason = (UnfitReason)reader.Byte();
        bool isStalled = reader.Byte() != 0;
        TimeSpan longestWait = TimeOf(reader.Long()) ?? TimeSpan.Zero;
        ReadOnlySpan<byte> problem = reader.Take(reader.Int());
        return new FitnessReport(reason, problem.IsEmpty ? null : Encoding.UTF8.GetString(problem))
        {
            IsStalled = isStalled,
            LongestWait = longestWait,
            Disk = disk,
        };
    }

    private static TimeSpan? TimeOf(long ticks) => ticks < 0 ? null : new TimeSpan(ticks);
}
