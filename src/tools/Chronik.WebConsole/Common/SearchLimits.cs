namespace Chronik.WebConsole;

/// <summary>Limits what searches for records cost the broker.</summary>
/// <param name="AtOnce">How many searches a node runs at once.</param>
/// <param name="Bytes">How many bytes one search may fetch.</param>
/// <param name="Time">How long one search may take.</param>
internal sealed record SearchLimits(int AtOnce, long Bytes, TimeSpan Time)
{
    public const string AtOnceKey = "chronik.console.searches";
    public const string BytesKey = "chronik.console.search-bytes";
    public const string TimeKey = "chronik.console.search-time";

    public static readonly SearchLimits Default = new(2, 256 << 20, TimeSpan.FromSeconds(10));
}

/// <summary>Lets a limited number of requests read records. Thread-safe.</summary>
internal sealed class SearchSlots(SearchLimits limits)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2); // Most searches end much sooner.

    private readonly SemaphoreSlim _free = new(limits.AtOnce);

    /// <summary>Waits for a free slot. Dispose of the result to give the slot back.</summary>
    /// <exception cref="ApiException">No slot has become free.</exception>
    public async Task<IDisposable> TakeAsync(CancellationToken stop) => await _free.WaitAsync(MaxWait, stop)
        ? new Slot(_free)
        : throw new ApiException(
            StatusCodes.Status429TooManyRequests,
            $"this node runs all the searches that {SearchLimits.AtOnceKey} = {limits.AtOnce} allows: try again in a moment");

    private sealed class Slot(SemaphoreSlim free) : IDisposable
    {
        public void Dispose() => free.Release();
    }
}
