using System.Runtime.ExceptionServices;

namespace Chronik.ObjectStore;

/// <summary>
/// Runs blocking requests to a store in parallel. It starts threads of its own, because the requests need the thread pool to complete.
/// </summary>
internal static class ConcurrentRequests
{
    /// <summary>The usual number of parallel requests. It is enough to hide the delay of a distant store.</summary>
    public const int Usual = 16;

    /// <summary>Returns the results in the order of the items. The first failure ends the work, and is thrown.</summary>
    /// <param name="most">How many requests may run at once. With 1, the caller's thread does all.</param>
    public static TResult[] Select<TItem, TResult>(IReadOnlyList<TItem> items, int most, Func<TItem, TResult> request)
    {
        TResult[] results = new TResult[items.Count];
        ExceptionDispatchInfo? failure = null;
        int lastTakenIndex = -1;
        Thread[] helpers = new Thread[Math.Max(0, Math.Min(most, items.Count) - 1)]; // The caller's thread works, too.
        for (int i = 0; i < helpers.Length; i++)
        {
            helpers[i] = new Thread(Work) { Name = "chronik-store-request", IsBackground = true };
            helpers[i].Start();
        }

        Work();
        foreach (Thread helper in helpers) helper.Join();
        failure?.Throw();
        return results;

        void Work()
        {
            try
            {
                while (Volatile.Read(ref failure) is null)
                {
                    int index = Interlocked.Increment(ref lastTakenIndex);
                    if (index >= items.Count) return;
                    results[index] = request(items[index]);
                }
            }
            catch (Exception thrown)
            {
                Interlocked.CompareExchange(ref failure, ExceptionDispatchInfo.Capture(thrown), null);
            }
        }
    }
}
