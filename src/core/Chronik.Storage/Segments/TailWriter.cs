using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The code of the thread that moves tails to their files, and the account of their memory (docs/decisions/tails.md). Thread-safe.
/// </summary>
internal sealed class TailWriter(StorageContext context, DiskSpace space)
{
    /// <summary>See <see cref="StorageOptions.TailBytes"/>.</summary>
    public const int DefaultBytes = 32 << 20;

    /// <summary>A tail of this age is due, so that a quiet partition keeps no memory.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan Pause = MaxAge / 4;

    private readonly object _lock = new();
    private readonly LinkedList<GatheringTail> _gathering = new(); // The tails that are not due yet, oldest first.
    private readonly Queue<SegmentTail> _due = new();
    private long _gatheredBytes; // Sum of _gathering.
    private long _sinceDue; // New bytes of all tails since one became due.
    private long _steps; // Odd while a write runs.
    private Action? _nextWrite;
    private bool _stopping;

    /// <summary>The memory of all tails. They have their own pool, so that they take no kept blocks from requests.</summary>
    public BufferPool Pool { get; } = new(keepBytes: context.Options.TailBytes / 2);

    public Writeback Writeback { get; } = new();

    /// <summary>A number that is different for each write; null between writes. While it stays the same, the disk hangs.</summary>
    public long? RunningWrite => Volatile.Read(ref _steps) is var steps && long.IsOddInteger(steps) ? steps : null;

    public bool HasStorageFailed => context.Latch.Failure is not null;

    public StorageFault PlantedFault => context.Options.PlantedFault;

    /// <summary>False in the disk's reserve, too: a checkpoint that frees space must not wait for a tail that does not fit.</summary>
    public bool HasRoomFor(int bytes) =>
        Pool.LentBytes + bytes <= context.Options.TailBytes && space.FreeBytes > context.Options.ReserveBytes;

    public void OnGrown(SegmentTail tail, int bytes)
    {
        Writeback.OnGrown(bytes);
        lock (_lock)
        {
            (bool wasEmpty, int wereDue) = (_gathering.Count == 0, _due.Count);
            LinkedListNode<GatheringTail> place = Gather(tail, bytes);
            _sinceDue += bytes;

            // Partitions of one topic grow at the same speed, and would otherwise be due at once.
            if (place.Value.Bytes >= Writeback.StepBytes && _sinceDue >= Writeback.StepBytes) MakeDue(place);

            // The other half of the account is for the bytes that arrive while tails are written. One waking frees a whole step.
            long half = context.Options.TailBytes / 2;
            if (_gatheredBytes > half)
                while (_gatheredBytes > Math.Max(0, half - Writeback.StepBytes)) MakeDue(_gathering.First!);
            if (wasEmpty || _due.Count > wereDue) Monitor.Pulse(_lock);
        }
    }

    /// <summary>The thread's loop. Returns after <see cref="Stop"/>.</summary>
    public void Run()
    {
        while (true)
        {
            WriteDue();
            lock (_lock)
            {
                if (_stopping) return;
                if (_due.Count == 0) Monitor.Wait(_lock, _gathering.Count > 0 ? Pause : Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>Ends the thread. Tails may remain: no checkpoint covers them, so a start would cut them off anyway.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _stopping = true;
            Monitor.Pulse(_lock);
        }
    }

    /// <summary>Writes the tails that are due. Returns false if there was none. Only one thread calls this.</summary>
    public bool WriteDue()
    {
        bool any = false;
        long began = context.Time.GetTimestamp(); // A tail that the disk refuses meanwhile waits for a later call.
        while (TakeDue(began) is { } tail)
        {
            any = true;
            if (HasStorageFailed || !tail.Segment.TryAcquire()) continue;
            Interlocked.Increment(ref _steps);
            try
            {
                tail.Flush();
                Writeback.Start(tail.Segment, Pool.LentBytes, _nextWrite ??= () => Interlocked.Add(ref _steps, 2));
            }
            catch (StorageException shortage) when (shortage.IsShortage)
            {
                context.Ballast.Release(); // Frees space for the next attempt.
                lock (_lock) Gather(tail, bytes: 0);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                context.Latch.Fail(e);
            }
            finally
            {
                tail.Segment.Release();
                Interlocked.Increment(ref _steps);
            }
        }

        return any;
    }

    private LinkedListNode<GatheringTail> Gather(SegmentTail tail, int bytes)
    {
        LinkedListNode<GatheringTail> place = tail.Place;
        if (place.List is null)
        {
            place.Value = new GatheringTail(tail, context.Time.GetTimestamp(), Bytes: 0);
            _gathering.AddLast(place);
        }

        place.ValueRef.Bytes += bytes;
        _gatheredBytes += bytes;
        return place;
    }

    private void MakeDue(LinkedListNode<GatheringTail> place)
    {
        _sinceDue = 0;
        _gatheredBytes -= place.Value.Bytes;
        _gathering.Remove(place);
        _due.Enqueue(place.Value.Tail);
    }

    private SegmentTail? TakeDue(long now)
    {
        lock (_lock)
        {
            if (_stopping) return null;
            if (_due.Count == 0 && _gathering.First is { } oldest && context.Time.GetElapsedTime(oldest.Value.Since, now) >= MaxAge)
                MakeDue(oldest);
            return _due.TryDequeue(out SegmentTail? tail) ? tail : null;
        }
    }

    internal record struct GatheringTail(SegmentTail Tail, long Since, long Bytes);
}
