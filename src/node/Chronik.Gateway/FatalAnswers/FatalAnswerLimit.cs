using System.Collections.Concurrent;
using Chronik.Model;

namespace Chronik.Gateway.FatalAnswers;

/// <summary>
/// Limits the lines about fatal answers: a client that is restarted gets the same answer again and again. Each error has its own limit, so
/// that a frequent one cannot hide a rare one. Thread-safe.
/// </summary>
internal sealed class FatalAnswerLimit(TimeProvider time)
{
    /// <summary>Lines per error and interval, each about another transaction, group or client.</summary>
    public const int LinesMax = 10;

    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<KafkaError, LogLimiter> _limiters = [];

    /// <summary>True if the answer may be logged.</summary>
    /// <param name="error">The answer's error.</param>
    /// <param name="subject">Whom the answer is about.</param>
    /// <param name="omitted">How many answers with this error were not logged since the last one that was.</param>
    public bool Allows(KafkaError error, string subject, out long omitted) =>
        _limiters.GetOrAdd(error, _ => new(time, Interval, LinesMax) { CountsRepeats = true }).Allows(subject, out omitted);
}
