namespace Chronik.Storage;

/// <summary>Keeps the first failed write or sync. It is final, because afterwards the content of the disk is uncertain.</summary>
internal sealed class FailureLatch
{
    private Exception? _failure;

    public Exception? Failure => Volatile.Read(ref _failure);

    public event Action<Exception>? Failed;

    /// <summary>Keeps and reports the first failure. Returns that first failure, also for later ones.</summary>
    public Exception Fail(Exception failure)
    {
        Exception? earlier = Interlocked.CompareExchange(ref _failure, failure, null);
        if (earlier is null) Failed?.Invoke(failure);
        return earlier ?? failure;
    }

    public void ThrowIfFailed()
    {
        if (Failure is { } failure) throw new StorageException($"storage has failed: {failure.Message}", failure);
    }
}
