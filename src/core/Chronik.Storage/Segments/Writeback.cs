namespace Chronik.Storage;

/// <summary>
/// Sends the written bytes of segments on to the disk in small steps. Otherwise the system would write tens of megabytes at once, when the
/// pages are 30 s old or a checkpoint syncs them, and the WAL's next sync would wait for that. Thread-safe.
/// </summary>
/// <remarks>
/// Each step needs new bytes of the whole node, so the number of the disk's operations follows the bytes, not the partitions.
/// </remarks>
internal sealed class Writeback
{
    /// <summary>The usual step. A disk writes it in about 1 ms.</summary>
    public const int StepBytes = 512 << 10;

    /// <summary>A call waits while the disk's queue is full. After a longer step, a slow disk could seem to hang.</summary>
    public const int LargestStepBytes = 4 << 20;

    /// <summary>How many bytes a bulk writer may be ahead of the disk. WAL syncs wait behind these bytes.</summary>
    public const int AheadBytes = 16 << 20;

    private const int SmallestStepBytes = StepBytes / 2;

    private readonly Lock _lock = new();
    private readonly Queue<StartedWrite> _inFlight = new();
    private long _bytesInFlight; // Sum of _inFlight.
    private long _newBytes; // Of all segments, less those that steps have used.

    public void OnGrown(int bytes) => Interlocked.Add(ref _newBytes, bytes);

    /// <summary>Starts to write what the segment's file has gained. Only the <see cref="TailWriter"/> calls this.</summary>
    /// <param name="tailBytes">The size of the tails that still wait. No more than that is saved up for later steps.</param>
    /// <param name="afterStep">Learns that the disk has taken a step.</param>
    public void Start(Segment segment, long tailBytes, Action afterStep)
    {
        long newBytes = Volatile.Read(ref _newBytes);
        if (newBytes < SmallestStepBytes) return;
        long end = segment.BytesInFile; // A fast writer must not keep the thread from the other tails.
        bool any = false;
        while (segment.StartWriteback(end, SmallestStepBytes, LargestStepBytes) is (long from, > 0 and long bytes))
        {
            any = true;
            lock (_lock)
            {
                _inFlight.Enqueue(new StartedWrite(segment, from, bytes));
                _bytesInFlight += bytes;
                while (_bytesInFlight > 2 * AheadBytes) TakeInFlight(); // Too old to wait for: the disk has these bytes by now.
            }

            afterStep();
        }

        if (any) Interlocked.Add(ref _newBytes, -Math.Max(SmallestStepBytes, newBytes - tailBytes));
    }

    /// <summary>
    /// Waits for the oldest write if more than <see cref="AheadBytes"/> are on their way to the disk. Bulk writers call this after each
    /// append.
    /// </summary>
    public void AwaitDisk()
    {
        StartedWrite oldest;
        lock (_lock)
        {
            if (_bytesInFlight <= AheadBytes) return;
            oldest = TakeInFlight();
        }

        oldest.Segment.AwaitWriteback(oldest.From, oldest.Bytes);
    }

    private StartedWrite TakeInFlight()
    {
        StartedWrite oldest = _inFlight.Dequeue();
        _bytesInFlight -= oldest.Bytes;
        return oldest;
    }

    private readonly record struct StartedWrite(Segment Segment, long From, long Bytes);
}
