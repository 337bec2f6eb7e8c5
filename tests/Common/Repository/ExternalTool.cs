using System.ComponentModel;
using System.Diagnostics;

namespace Chronik.Architecture.Tests;

/// <summary>A program that some tests need, and that some machines lack.</summary>
internal sealed class ExternalTool
{
    private readonly string _name;

    /// <param name="name">The program's name.</param>
    /// <param name="probeArgument">An argument with which it does nothing.</param>
    /// <param name="installHint">Where people can get it.</param>
    public ExternalTool(string name, string probeArgument, string installHint)
    {
        _name = name;
        try
        {
            Run("", probeArgument);
        }
        catch (Win32Exception)
        {
            SkipReason = $"{name} is not installed ({installHint})";
        }
    }

    /// <summary>Why the program cannot run; null where it can.</summary>
    public string? SkipReason { get; }

    /// <summary>Runs the program in the repository's root with a text as its input; returns the exit code and the output.</summary>
    public (int Code, string Output) Run(string input, params string[] arguments)
    {
        ProcessStartInfo start = new(_name, arguments)
        {
            WorkingDirectory = Repository.Root,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using Process process = Process.Start(start)!;
        Task<string> errors = process.StandardError.ReadToEndAsync();
        process.StandardInput.Write(input);
        process.StandardInput.Close();
        string output = process.StandardOutput.ReadToEnd() + errors.GetAwaiter().GetResult();
        process.WaitForExit();
        return (process.ExitCode, output);
    }
}
