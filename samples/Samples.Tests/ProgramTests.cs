using System.Diagnostics;
using Chronik.Testing;
using Xunit;

namespace Samples.Tests;

/// <summary>Runs the samples as users do.</summary>
public sealed class ProgramTests
{
    private static readonly TimeSpan RunTimeout = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Orders_are_written_and_shipped()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        await RunAsync("Orders", broker.BootstrapServers, until: "milk is shipped");
    }

    [Fact]
    public async Task Words_are_counted()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("sentences");
        await broker.CreateTopicAsync("word-counts");
        await broker.ProduceAsync("sentences", null, "more tea and more milk");
        await RunAsync("WordCount", broker.BootstrapServers, until: "more: 2");
    }

    [Fact]
    public Task The_shop_bills_what_was_ordered() => RunAsync("Shop", "", until: "anna pays 3 for tea.");

    /// <summary>Starts a sample, waits for a line of its output, and presses Enter.</summary>
    private static async Task RunAsync(string sample, string servers, string until)
    {
        string folder = Directory.CreateTempSubdirectory($"{sample}-").FullName;
        string program = Path.Combine(AppContext.BaseDirectory.Replace("Samples.Tests", sample, StringComparison.Ordinal), $"{sample}.dll");
        using Process process = Process.Start(new ProcessStartInfo("dotnet", servers.Length > 0 ? [program, servers] : [program])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        using CancellationTokenSource timeout = new(RunTimeout);
        List<string> lines = [];
        try
        {
            while (!lines.Contains(until))
            {
                string? line = await process.StandardOutput.ReadLineAsync(timeout.Token);
                lines.Add(line ?? throw new EndOfStreamException("the sample has ended"));
            }

            process.StandardInput.Close();
            await process.StandardOutput.ReadToEndAsync(timeout.Token);
            await process.WaitForExitAsync(timeout.Token);
            Assert.Equal(0, process.ExitCode);
        }
        catch (Exception e) when (e is EndOfStreamException or OperationCanceledException)
        {
            Assert.Fail($"{until} was not written: {e.Message}\n{string.Join('\n', lines)}");
        }
        finally
        {
            if (!process.HasExited) process.Kill();
            process.WaitForExit(); // Windows does not delete the current folder of a process.
            Directory.Delete(folder, recursive: true);
        }
    }
}
