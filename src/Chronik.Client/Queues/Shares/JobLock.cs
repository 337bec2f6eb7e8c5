namespace Chronik.Client;

/// <summary>What a member knows about its lock on the record of a <see cref="Job"/>.</summary>
internal sealed record JobLock
{
    private const int RenewalsPerLock = 3;

    /// <summary>False once the member knows that no leader will take an answer.</summary>
    public bool IsHeld { get; set; }

    /// <summary>True if the lock can go on with another connection or leader.</summary>
    public bool IsMovable { get; set; }

    /// <summary>The number of the delivery that gave the lock. It rises if the record comes again while the job runs.</summary>
    public int Delivery { get; set; }

    /// <summary>The reader that renews the lock and sends the answer; null if the lock is lost, or waits for the next reader.</summary>
    public ShareLeaderReader? Holder { get; set; }

    /// <summary>The reader whose leader last gave or renewed the lock. Closing its session would release the record.</summary>
    public ShareLeaderReader? ConfirmedBy { get; private set; }

    public Deadline RenewAt { get; set; }

    public Deadline End { get; set; }

    /// <summary>A leader has given or renewed the lock.</summary>
    public void Extend(ShareLeaderReader reader, TimeSpan lockTime)
    {
        ConfirmedBy = reader;
        RenewAt = Deadline.In(lockTime / RenewalsPerLock);
        End = Deadline.In(lockTime);
    }
}
