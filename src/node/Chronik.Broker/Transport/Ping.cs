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
    private const int ReservedBytes = 2 * sizeof(long); // Always 0.
    private const long NoTime = -1;

    /// <summary>The time of day on the sender's machine, in milliseconds since 1970; null if it has no valid one.</summary>
    public long? ClockMs { get; init; }

    /// <summary>The sender's chronik.raft.election-timeout; null if it has no valid one.</summary>
    public long? ElectionTimeoutMs { get; init; }

    /// <summary>The sender's verdict on itself.</summary>
    public FitnessReport Fitness { get; init; } = FitnessReport.Fit;

    public FrameRecord Kind => FrameRecord.Ping;

    public int Bytes => (10 * sizeof(long)) + ReservedBytes + 2 + sizeof(int) + Encoding.UTF8.GetByteCount(Fitness.Problem ?? "");

    public void Write(ref FrameWriter writer)
    {
        writer.Long(Times.SentAt);
        writer.Long(Times.Echo);
        writer.Long(Heard);
        writer.Long(Followed.Value);
        writer.Long(Times.Number);
        writer.Zeros(ReservedBytes);
        writer.Long(Fitness.Disk?.SyncTime?.Ticks ?? NoTime);
        writer.Long(Fitness.Disk?.SlowerThan?.Ticks ?? NoTime);
        writer.Long(ClockMs ?? NoTime);
        writer.Long(ElectionTimeoutMs ?? NoTime);
        WriteFitness(Fitness, ref writer);
    }

    /// <summary>Ignores further fields, which a later version may add.</summary>
    public static Ping? Read(ref FrameReader reader)
    {
        long sentAt = reader.Long();
        long echo = reader.Long();
        long heard = reader.Long();
        KafkaOffset followed = new(reader.Long());
        long number = reader.Long();
        reader.Take(ReservedBytes);
        DiskReport disk = new(TimeOf(reader.Long()), TimeOf(reader.Long()));
        long clockMs = reader.Long();
        long timeoutMs = reader.Long();
        FitnessReport fitness = ReadFitness(ref reader, disk);
        return reader.Failed ? null : new Ping(new PingTimes(sentAt, echo, number), heard, followed)
        {
            ClockMs = clockMs >= 0 && clockMs <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() ? clockMs : null,
            ElectionTimeoutMs = timeoutMs is > 0 and <= int.MaxValue ? timeoutMs : null,
            Fitness = fitness,
        };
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
    private static FitnessReport ReadFitness(ref FrameReader reader, DiskReport disk)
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
