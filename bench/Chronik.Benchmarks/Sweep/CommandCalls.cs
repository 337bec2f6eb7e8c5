using System.Diagnostics;

namespace Chronik.Benchmarks;

/// <summary>Runs a step <c>chronik WORD... [&lt;&lt; INPUT]</c> as a process.</summary>
internal static class CommandCalls
{
    public static async Task<Answer> CallAsync(Target target, string call)
    {
        string[] parts = call.Split(" << ", 2);
        ProcessStartInfo command = new(target.Values["chronik"], parts[0].Split(' ')[1..])
        {
            WorkingDirectory = target.Folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["CHRONIK_PROFILES"] = Path.Combine(target.Folder, "profiles") },
        };
        long start = Stopwatch.GetTimestamp();
        using Process process = Process.Start(command)!;
        (Task<string> output, Task<string> errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        if (parts is [_, string input]) await process.StandardInput.WriteLineAsync(input);
        process.StandardInput.Close();

        double peak = 0;
        for (Task end = process.WaitForExitAsync(); await Task.WhenAny(end, Task.Delay(20)) != end;)
        {
            peak = Math.Max(peak, ResidentMemory.PeakMiB(process.Id));
            if (Stopwatch.GetElapsedTime(start) > Machine.Timeout) process.Kill();
        }

        TimeSpan time = Stopwatch.GetElapsedTime(start);
        string? failure = process.ExitCode == 0 ? null : $"exit code {process.ExitCode} {Answer.Start(await errors + await output)}";
        return new Answer(time, failure) { Fields = Answer.FieldsOf(await output), OwnMiB = peak };
    }
}
