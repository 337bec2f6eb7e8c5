using System.Diagnostics;
using Chronik.Broker.Controller;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Testing;

/// <summary>A test may change the metadata just after it has killed the controller, before the other nodes have noticed that.</summary>
internal static class MetadataChanges
{
    /// <summary>Repeats a change while its result is unknown. An earlier attempt may have taken effect.</summary>
    /// <param name="attempt">Gets true for a repetition.</param>
    public static async Task RetryAsync(Func<bool, Task> attempt, TimeSpan timeout)
    {
        RetryTimeout retries = new(timeout, since: Stopwatch.GetTimestamp());
        for (bool isRepetition = false; ; isRepetition = true)
        {
            try
            {
                await attempt(isRepetition).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (HasUnknownResult(e) && retries.AllowsRetry())
            {
                await Task.Delay(RetryTimeout.Backoff).ConfigureAwait(false);
            }
        }
    }

    private static bool HasUnknownResult(Exception failure) =>
        failure is ClientException { Error: KafkaError.RequestTimedOut } or MetadataAppendException { Error: KafkaError.RequestTimedOut };
}
