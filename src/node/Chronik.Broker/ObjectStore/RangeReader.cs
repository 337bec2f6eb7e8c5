using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.ObjectStore;

/// <summary>Reads an object with records from the store, within a time limit, and logs why that fails. Thread-safe.</summary>
internal sealed class RangeReader(ObjectStoreOptions options, IObjectStore store, TimeProvider time, ILoggingAdapter logger) : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly LogLimiter _problems = new(time, TimeSpan.FromMinutes(1), linesMax: 100);

    /// <summary>Reads the whole object. Blocks. Never fails.</summary>
    /// <param name="name">The partition, for the log.</param>
    /// <param name="isDeleted">True if the records were deleted meanwhile, so that a missing object is no problem.</param>
    public RangeRead Read(string name, PartitionId partitionId, RemoteRange range, Func<bool> isDeleted) =>
        Read(name, partitionId, range, isDeleted, token =>
            store.Read(StoreKeys.Range(partitionId, range), token) is { } bytes ? RangeObject.Open(bytes, partitionId, range) : null);

    /// <summary>Reads with the function <c>read</c>, which returns null if the object does not exist. Blocks. Never fails.</summary>
    public RangeRead Read(
        string name, PartitionId partitionId, RemoteRange range, Func<bool> isDeleted, Func<CancellationToken, RangeContent?> read)
    {
        string key = StoreKeys.Range(partitionId, range);
        using CancellationTokenSource deadline = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        deadline.CancelAfter(options.ReadDeadline);
        try
        {
            if (read(deadline.Token) is { } content) return new RangeRead(content, Trouble: null, At: 0);
            return isDeleted()
                ? new RangeRead(Content: null, Trouble: null, time.GetTimestamp())
                : Fail($"{name} lacks the records {range.First} to {range.Next}: {key} is not in {store.Name}. Put it back.");
        }
        catch (InvalidDataException damage)
        {
            return Fail($"{name}: {key} in {store.Name} is damaged: {damage.Message}. Put an intact copy in its place.");
        }
        catch (ObjectStoreException refusal) when (refusal.IsArchived)
        {
            return Fail($"{name}: {key} in {store.Name} cannot be read: {ObjectStoreException.InArchive}.");
        }
        catch (OperationCanceledException)
        {
            return Fail($"{store.Name} did not answer within {options.ReadDeadline.TotalSeconds:0} s: old records cannot be read now");
        }
        catch (Exception failure)
        {
            return Fail($"old records cannot be read now: {failure.Message}");
        }
    }

    public void Dispose() => _stop.Cancel();

    private RangeRead Fail(string trouble)
    {
        if (_problems.Allows(trouble) && !_stop.IsCancellationRequested) logger.Warning("{0}", trouble);
        return new RangeRead(null, trouble, time.GetTimestamp());
    }
}
