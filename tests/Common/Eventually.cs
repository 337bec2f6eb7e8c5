using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace Chronik.Tests;

/// <summary>Waits for a condition that has no event. If it does not come true, a <see cref="TimeoutException"/> quotes it.</summary>
internal static class Eventually
{
    /// <summary>
    /// How long a test waits for anything that must happen. Only a failing test waits this long, so it is generous. The variable
    /// CHRONIK_TEST_TIME_FACTOR multiplies it.
    /// </summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2) * TimeFactor();

    private const double LongestPauseMs = 20;

    /// <param name="condition">Is asked until it is true. An exception ends the wait.</param>
    /// <param name="what">What the test waits for. By default, the source code of the condition.</param>
    public static Task TrueAsync(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        TrueAsync(() => Task.FromResult(condition()), what);

    /// <inheritdoc cref="TrueAsync(Func{bool}, string)"/>
    public static Task TrueAsync(Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        GetAsync(condition, isTrue => isTrue, retryOn: null, what);

    /// <summary>Reads a value until it meets a condition, and returns it. A timeout shows the last value.</summary>
    /// <param name="read">Reads the value.</param>
    /// <param name="condition">True for the value that the test waits for.</param>
    /// <param name="retryOn">True for the exceptions after which a client would ask again. Others end the wait.</param>
    /// <param name="what">What the test waits for. By default, the source code of the condition.</param>
    public static async Task<T> GetAsync<T>(
        Func<Task<T>> read, Func<T, bool> condition, Func<Exception, bool>? retryOn = null,
        [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            Task<T> attempt = AttemptAsync(read);
            await ((Task)attempt).WaitAsync(Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!attempt.IsCompleted) throw Failure(what, "The last attempt did not return.");

            string last;
            Exception? lastException = null;
            try
            {
                T value = await attempt;
                if (condition(value)) return value;
                last = value is bool ? "" : $"Last value: {value}";
            }
            catch (Exception e) when (retryOn?.Invoke(e) == true)
            {
                last = $"Last exception: {e.Message}";
                lastException = e;
            }

            TimeSpan waited = Stopwatch.GetElapsedTime(started);
            if (waited > Timeout) throw Failure(what, last, lastException);

            // Short waits end promptly, and long ones leave the processor to the brokers.
            await Task.Delay((int)Math.Clamp(waited.TotalMilliseconds / 50, 1, LongestPauseMs));
        }
    }

    /// <summary>Repeats a call while it fails with an exception after which a client would ask again, and returns its result.</summary>
    public static Task<T> SucceedsAsync<T>(
        Func<Task<T>> call, Func<Exception, bool> retryOn, [CallerArgumentExpression(nameof(call))] string what = "") =>
        GetAsync(call, _ => true, retryOn, what);

    /// <summary>Puts an exception into the task, even if the function throws it before it has one.</summary>
    private static async Task<T> AttemptAsync<T>(Func<Task<T>> read) => await read();

    private static TimeoutException Failure(string what, string last, Exception? cause = null) =>
        new($"Timed out after {Timeout.TotalSeconds} s waiting for: {what}\n{last}".TrimEnd(), cause);

    private static double TimeFactor() =>
        double.Parse(Environment.GetEnvironmentVariable("CHRONIK_TEST_TIME_FACTOR") ?? "1", CultureInfo.InvariantCulture);
}
