using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace Chronik.Tests;

/// <summary>
/// Waits for a condition that has no event. If it does not come true, a <see cref="TimeoutException"/> quotes it. A
/// <see cref="RetryException"/> counts as "not yet"; any other exception ends the wait.
/// </summary>
internal static class Eventually
{
    /// <summary>
    /// How long a test waits for anything that must happen. Only a failing test waits this long, so it is generous. The variable
    /// CHRONIK_TEST_TIME_FACTOR multiplies it.
    /// </summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90) * TimeFactor();

    private const double LongestPauseMs = 20;

    /// <summary>Asks a condition until it is true.</summary>
    /// <param name="what">What the test waits for, where the condition's source code does not tell.</param>
    public static Task TrueAsync(
        Func<bool> condition, string? what = null, [CallerArgumentExpression(nameof(condition))] string source = "") =>
        TrueAsync(() => Task.FromResult(condition()), what, source);

    /// <inheritdoc cref="TrueAsync(Func{bool}, string, string)"/>
    public static Task TrueAsync(
        Func<Task<bool>> condition, string? what = null, [CallerArgumentExpression(nameof(condition))] string source = "") =>
        GetAsync(condition, isTrue => isTrue, what is null ? source : $"{what}: {source}");

    /// <summary>Repeats a call while it throws <see cref="RetryException"/>, and returns its result.</summary>
    public static Task<T> SucceedsAsync<T>(Func<Task<T>> call, [CallerArgumentExpression(nameof(call))] string source = "") =>
        GetAsync(call, _ => true, $"this succeeds: {source}");

    /// <summary>Reads a value until it meets a condition, and returns it. A timeout shows the last value.</summary>
    public static async Task<T> GetAsync<T>(
        Func<Task<T>> read, Func<T, bool> condition, [CallerArgumentExpression(nameof(condition))] string source = "")
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            string last;
            try
            {
                Task<T> attempt = read();
                if (!await CompletesAsync(attempt)) throw Failure(source, "The last attempt did not return.");
                T value = await attempt;
                if (condition(value)) return value;
                last = value is bool ? "" : $"Last value: {value?.ToString() ?? "null"}";
            }
            catch (RetryException e)
            {
                last = $"Last exception: {e}";
            }

            TimeSpan waited = Stopwatch.GetElapsedTime(started);
            if (waited > Timeout) throw Failure(source, last);

            // Short waits end promptly, and long ones leave the processor to the brokers.
            await Task.Delay((int)Math.Clamp(waited.TotalMilliseconds / 50, 1, LongestPauseMs));
        }
    }

    private static async Task<bool> CompletesAsync(Task attempt)
    {
        await attempt.WaitAsync(Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return attempt.IsCompleted;
    }

    private static TimeoutException Failure(string source, string last) =>
        new($"Waited {Timeout.TotalSeconds} s in vain until {source}\n{last}".TrimEnd());

    private static double TimeFactor()
    {
        string? factor = Environment.GetEnvironmentVariable("CHRONIK_TEST_TIME_FACTOR");
        return string.IsNullOrEmpty(factor) ? 1 : double.Parse(factor, CultureInfo.InvariantCulture);
    }
}
