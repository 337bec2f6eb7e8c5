namespace Chronik.WebConsole;

/// <summary>A value that takes work to collect. All callers share it for a short time. Thread-safe.</summary>
/// <remarks>
/// A value that is slow to collect is kept longer: for 4 times as long as collecting took, up to 5 s. This limits the node's load.
/// </remarks>
/// <param name="age">The shortest time for which a value is used.</param>
internal sealed class CachedValue<T>(Func<Task<T>> collect, TimeSpan age)
{
    private const int PauseFactor = 4;
    private const int PauseMaxMs = 5000;

    private readonly Lock _lock = new();
    private Task<T>? _value;
    private long _expiresAtMs;

    public Task<T> GetAsync()
    {
        lock (_lock)
        {
            if (_value is null || (_value.IsCompleted && Environment.TickCount64 >= _expiresAtMs)) _value = Task.Run(CollectAsync);
            return _value;
        }
    }

    /// <summary>Makes the next caller collect the value again, because a change has outdated it.</summary>
    public void Forget()
    {
        lock (_lock) _value = null;
    }

    private async Task<T> CollectAsync()
    {
        long began = Environment.TickCount64;
        T value = await collect().ConfigureAwait(false);
        long now = Environment.TickCount64;
        long pauseMs = Math.Min(PauseMaxMs, PauseFactor * (now - began));
        lock (_lock) _expiresAtMs = now + Math.Max((long)age.TotalMilliseconds, pauseMs);
        return value;
    }
}
