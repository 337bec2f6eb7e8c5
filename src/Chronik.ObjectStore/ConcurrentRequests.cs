using System.Runtime.ExceptionServices;

namespace Chronik.ObjectStore;

/// <summary>Overlaps blocking requests to a store. It uses threads of its own, because the requests themselves need the pool.</summary>
internal static class ConcurrentRequests
{
    /// <summary>Enough to hide the delay of a distant store.</summary>
    public const int Usual = 16;

    /// <summary>Returns the results in the order of the items. The first failure ends the work, and is thrown.</summary>
    /// <param name="most">How many requests may run at once. With 1, the caller's thread does all.</param>
    public static TResult[] Select<TItem, TResult>(IReadOnlyList<TItem> items, int most, Func<TItem, TResult> request)
    {
        TResult[] results = new TResult[items.Count];
        ExceptionDispatchInfo? failure = null;
        int taken = -1;
        Thread[] helpers = new Thread[Math.Max(0, Math.Min(most, items.Count) - 1)];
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
                    int index = Interlocked.Increment(ref taken);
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
