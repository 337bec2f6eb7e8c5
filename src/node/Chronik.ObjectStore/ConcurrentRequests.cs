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
        (TResult[] results, ExceptionDispatchInfo? failure) = SelectUntilFailure(items, most, request);
        failure?.Throw();
        return results;
    }

    /// <summary>As <see cref="Select"/>, but returns the results before the first item that has failed, and that failure.</summary>
    public static (TResult[] Results, ExceptionDispatchInfo? Failure) SelectUntilFailure<TItem, TResult>(
        IReadOnlyList<TItem> items, int most, Func<TItem, TResult> request)
    {
        TResult[] results = new TResult[items.Count];
        ExceptionDispatchInfo?[] failures = new ExceptionDispatchInfo?[items.Count];
        bool hasFailed = false;
        int lastTakenIndex = -1;
        Thread[] helpers = new Thread[Math.Max(0, Math.Min(most, items.Count) - 1)]; // The caller's thread works, too.
        for (int i = 0; i < helpers.Length; i++)
        {
            helpers[i] = new Thread(Work) { Name = "chronik-store-request", IsBackground = true };
            helpers[i].Start();
        }

        Work();
        foreach (Thread helper in helpers) helper.Join();
        int failed = Array.FindIndex(failures, failure => failure is not null);
        return failed < 0 ? (results, null) : (results[..failed], failures[failed]);

        void Work()
        {
            while (!Volatile.Read(ref hasFailed))
            {
                int index = Interlocked.Increment(ref lastTakenIndex);
                if (index >= items.Count) return;
                try
                {
                    results[index] = request(items[index]);
                }
                catch (Exception thrown)
                {
                    failures[index] = ExceptionDispatchInfo.Capture(thrown);
                    Volatile.Write(ref hasFailed, true);
                }
            }
        }
    }
}
