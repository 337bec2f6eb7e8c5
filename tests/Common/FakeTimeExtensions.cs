using System.Diagnostics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Tests;

/// <summary>Advances a fake clock for code on other threads, which may set its timer only after the first step.</summary>
internal static class FakeTimeExtensions
{
    private static readonly TimeSpan LongestStep = TimeSpan.FromMilliseconds(50);

    /// <summary>Advances the clock step by step until a condition is true.</summary>
    public static Task AdvanceUntilAsync(
        this FakeTimeProvider time, TimeSpan step, Func<bool> condition,
        [CallerArgumentExpression(nameof(condition))] string source = "") =>
        AdvanceUntilAsync(time, () => step, condition, source);

    /// <summary>
    /// Advances the clock at real speed until a condition is true. On a busy machine the clock waits: before each step, other threads get a
    /// turn.
    /// </summary>
    public static Task RunUntilAsync(
        this FakeTimeProvider time, Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string source = "")
    {
        Stopwatch sinceStep = Stopwatch.StartNew();
        return AdvanceUntilAsync(time, NextStep, condition, source);

        TimeSpan NextStep()
        {
            TimeSpan passed = sinceStep.Elapsed;
            sinceStep.Restart();
            return passed < LongestStep ? passed : LongestStep;
        }
    }

    /// <summary>Advances the clock at real speed until a task ends, and returns its result.</summary>
    public static async Task<T> RunDuringAsync<T>(
        this FakeTimeProvider time, Task<T> task, [CallerArgumentExpression(nameof(task))] string source = "")
    {
        await time.RunUntilAsync(() => task.IsCompleted, $"this ends: {source}");
        return await task;
    }

    private static Task AdvanceUntilAsync(FakeTimeProvider time, Func<TimeSpan> nextStep, Func<bool> condition, string source) =>
        Eventually.TrueAsync(() =>
        {
            if (condition()) return true;
            time.Advance(nextStep());
            return false;
        }, source: source);
}
