using System.Diagnostics;

namespace Chronik.Client;

/// <summary>Limits how long an operation is retried. <see cref="RetriableErrors"/> says after which errors.</summary>
/// <param name="since">The Stopwatch timestamp at which the time starts; null to start it with the first failure.</param>
internal sealed class RetryTimeout(TimeSpan limit, long? since = null)
{
    /// <summary>The pause before a retry. Kafka's default for retry.backoff.ms.</summary>
    public static readonly TimeSpan Backoff = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(1); // Kafka's default for reconnect.backoff.max.ms.

    private long? _since = since;

    /// <summary>A pause that doubles with each failure. It varies, so that the clients of a broker do not all come back at once.</summary>
    public static TimeSpan BackoffAfter(int failures)
    {
        const double Jitter = 0.2; // As in Kafka's clients.
        return ExponentialBackoff.After(failures, Backoff, BackoffMax) * (1 - Jitter + (2 * Jitter * Random.Shared.NextDouble()));
    }

    /// <summary>Resets the time after a success.</summary>
    public void Reset() => _since = null;

    /// <summary>Call this after a failure. Returns false if the time is over.</summary>
    public bool AllowsRetry()
    {
        _since ??= Stopwatch.GetTimestamp();
        return Stopwatch.GetElapsedTime(_since.Value) <= limit;
    }

    /// <exception cref="ClientException">The operation has failed for too long.</exception>
    public void ThrowIfExpired(string problem)
    {
        if (!AllowsRetry()) throw new ClientException(problem) { IsTemporary = true };
    }
}
