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

    /// <summary>The sender's disk. Null from old nodes, which do not measure it.</summary>
    public DiskReport? Disk { get; init; }

    /// <summary>The time of day on the sender's machine, in milliseconds since 1970. Null below level 6.</summary>
    public long? ClockMs { get; init; }

    /// <summary>The sender's chronik.raft.election-timeout. Null below level 6.</summary>
    public long? ElectionTimeoutMs { get; init; }

    public FrameRecord Kind => FrameRecord.Ping;

    /// <summary>The size of the fields, in the order of <see cref="Write"/>.</summary>
    public int Bytes => (5 * sizeof(long)) + ReservedBytes + DiskReport.Bytes + (HasClockOrTimeout ? 2 * sizeof(long) : 0);

    private bool HasClockOrTimeout => ClockMs is not null || ElectionTimeoutMs is not null;

    public void Write(ref FrameWriter writer)
    {
        writer.Long(Times.SentAt);
        writer.Long(Times.Echo);
        writer.Long(Heard);
        writer.Long(Followed.Value);
        writer.Long(Times.Number);
        writer.Zeros(ReservedBytes);
        Disk.GetValueOrDefault().Write(ref writer);
        if (!HasClockOrTimeout) return;
        writer.Long(ClockMs ?? -1); // Read turns -1 back into null.
        writer.Long(ElectionTimeoutMs ?? -1);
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
        DiskReport? disk = reader.Left > 0 ? DiskReport.Read(ref reader) : null;
        long? clockMs = reader.Left > 0 ? reader.Long() : null;
        if (clockMs < 0 || clockMs > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()) clockMs = null;
        long? timeoutMs = reader.Left > 0 ? reader.Long() : null;
        if (timeoutMs is <= 0 or > int.MaxValue) timeoutMs = null;
        PingTimes times = new(sentAt, echo, number);
        return reader.Failed ? null : new Ping(times, heard, followed) { Disk = disk, ClockMs = clockMs, ElectionTimeoutMs = timeoutMs };
    }
}
