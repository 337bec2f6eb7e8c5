using System.Runtime.InteropServices;
using Chronik.Cli;
using Chronik.Server;
using Chronik.Server.Configuration;

if (OperatingSystem.IsWindows()) RedirectedOutput.UseUtf8();
args = CommandWords.Normalize(args);
if (args is [var command, ..] && DailyCommands.Has(command)) return DailyCommands.Run(args);

// Runs the continuations of socket operations on the thread that noticed the event. They frame requests and send messages to actors, and
// never block. This saves a thread switch per receive, about 10% of the time and CPU of small requests. .NET reads the variable once,
// before it creates the first socket.
const string InlineCompletions = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";
if (Environment.GetEnvironmentVariable(InlineCompletions) is null) Environment.SetEnvironmentVariable(InlineCompletions, "1");

try
{
    if (args is [BrokerCommand.TakeOver, .. var options]) return TakeOverCommand.Run(options, Console.Out);
    using StartProfile? profile = StartProfile.Begin();
    AkkaWarmUp.Begin();
    if (CommandLine.Parse(args, out string? text) is not { } parsed)
    {
        Console.WriteLine(text);
        return 0;
    }

    // Registered before the host starts, so that an early signal also ends the process cleanly.
    TaskCompletionSource stop = new(TaskCreationOptions.RunContinuationsAsynchronously);
    void OnSignal(PosixSignalContext context)
    {
        // The second signal ends the process at once. That loses nothing: acknowledged records are on disk.
        context.Cancel = stop.TrySetResult();
    }

    using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
    using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
    await using ChronikHost host = await ChronikHost.StartAsync(parsed, Console.Error);
    if (await Task.WhenAny(host.Ready, stop.Task) == host.Ready)
    {
        await host.Ready;
        // Scripts match the whole line, so they get it without the console. Its address then goes to the log.
        Console.WriteLine(Console.IsOutputRedirected ? host.ReadyLine : $"{host.ReadyLine}. {host.ConsoleLine}");
        if (Console.IsOutputRedirected) host.LogConsoleLine();
        profile?.Keep();
    }

    await await Task.WhenAny(stop.Task, host.Ended);
    await host.StopAsync();
    if (host.WasStopGivenUp) Environment.Exit(ExitCodes.Refused); // A return would wait for the threads that the disk holds.
    return 0;
}
catch (Exception failure) when (failure is ChronikStartException or IOException or UnauthorizedAccessException)
{
    ChronikStartException e = failure as ChronikStartException ?? new(failure.Message.ReplaceLineEndings(" "), failure);
    string cure = CommandLine.AdviceFor(e);
    Console.Error.WriteLine($"chronik: {(cure.Length > 0 ? e.Message.TrimEnd('.') : e.Message)}{cure}");
    return e.IsUnknownCommand ? ExitCodes.Usage : ExitCodes.Refused;
}

/// <summary>Internal, because a program that hosts a broker has its own Program.</summary>
internal partial class Program;
