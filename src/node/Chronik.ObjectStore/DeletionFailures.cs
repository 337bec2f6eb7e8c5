using System.Runtime.ExceptionServices;

namespace Chronik.ObjectStore;

/// <summary>Lets a deletion go on after objects that the store will not give up, such as locked ones. Thread-safe.</summary>
internal sealed class DeletionFailures
{
    private const int ToleratedMax = 100; // A store that refuses so many probably refuses all.

    private ExceptionDispatchInfo? _first;
    private int _count;

    /// <summary>Remembers a failure. False if the deletion must end now.</summary>
    public bool Tolerates(ObjectStoreException failure)
    {
        Interlocked.CompareExchange(ref _first, ExceptionDispatchInfo.Capture(failure), null);
        return !failure.IsTransient && Interlocked.Increment(ref _count) <= ToleratedMax;
    }

    /// <summary>Deletes each item, and then throws the first failure.</summary>
    public static void DeleteEach<T>(IEnumerable<T> items, Action<T> delete)
    {
        DeletionFailures failures = new();
        foreach (T item in items)
        {
            try
            {
                delete(item);
            }
            catch (ObjectStoreException failure) when (failures.Tolerates(failure))
            {
                // The other objects must still go.
            }
        }

        failures.ThrowFirst();
    }

    public void ThrowFirst() => _first?.Throw();
}
