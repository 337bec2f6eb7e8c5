using System.Diagnostics;

namespace Chronik.Benchmarks;

/// <summary>A step that has run, between two timestamps of <see cref="Stopwatch"/>.</summary>
/// <param name="MiB">The growth of the broker's peak memory, plus a command's own peak. Only measured on request.</param>
internal sealed record Sample(Step Step, long Start, long End, TimeSpan Time, double MiB);

internal sealed class StepException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>Runs stories on one broker, with connections of its own.</summary>
internal sealed class Caller(Target target) : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly KafkaCalls _kafka = new(target);
    private readonly HttpCalls _http = new(target);
    private readonly LibraryCalls _libraries = new(target);

    public Target Target => target;

    public async Task<Sample[]> RunAsync(Story story, Round round, bool withMemory = false)
    {
        List<Task<Sample>> steps = [];
        foreach (Step step in story.Steps)
        {
            steps.Add(RunAsync(step, round, withMemory));
            if (!step.Has(Marks.Background)) await steps[^1];
        }

        return await Task.WhenAll(steps);
    }

    public ValueTask DisposeAsync()
    {
        _kafka.Dispose();
        _http.Dispose();
        return _libraries.DisposeAsync();
    }

    /// <summary>Only the last attempt counts: the others wait for the step before.</summary>
    private async Task<Sample> RunAsync(Step step, Round round, bool withMemory)
    {
        for (long first = Stopwatch.GetTimestamp(); ; await Task.Delay(2))
        {
            double before = withMemory ? ResidentMemory.ResetMiB(target.Pid) : 0;
            Answer answer = await CallAsync(step, round);
            if (!answer.IsRetriable && (answer.Failure is not null) == step.Has(Marks.Refused))
            {
                double growth = withMemory ? Math.Max(0, ResidentMemory.PeakMiB(target.Pid) - before) : 0;
                Sample sample = new(step, first, Stopwatch.GetTimestamp(), answer.Time, growth + answer.OwnMiB);
                round.Remember(answer.Fields);
                return sample;
            }

            if (!(answer.IsRetriable || step.Has(Marks.Until)) || Stopwatch.GetElapsedTime(first) > Patience)
                throw new StepException($"{step.Place}: {step.Name}, on {target}: {answer.Failure ?? "not refused"}");
        }
    }

    private async Task<Answer> CallAsync(Step step, Round round)
    {
        try
        {
            string call = round.Expand(step.Call);
            return step.Kind switch
            {
                CallKind.Kafka => _kafka.Call(call, round.Random),
                CallKind.Http => await _http.CallAsync(call),
                CallKind.Command => await CommandCalls.CallAsync(target, call),
                _ => await _libraries.CallAsync(call),
            };
        }
        catch (Exception e)
        {
            throw new StepException($"{step.Place}: {step.Name}, on {target}: {e.Message}", e);
        }
    }
}
