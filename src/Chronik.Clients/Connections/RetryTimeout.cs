using System.Diagnostics;

namespace Chronik.Clients;

/// <summary>Limits how long an operation may keep failing. The time starts with the first failure.</summary>
internal sealed class RetryTimeout(TimeSpan limit)
{
    private long? _since;

    /// <summary>Resets the time after a success.</summary>
    public void Reset() => _since = null;

    /// <exception cref="ClientException">The operation has failed for too long.</exception>
    public void Fail(string problem)
    {
        _since ??= Stopwatch.GetTimestamp();
        if (Stopwatch.GetElapsedTime(_since.Value) > limit) throw new ClientException(problem) { IsTemporary = true };
    }
}
