using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Cli;

/// <summary>
/// A process that outlives the command that started it. Identified by its id and start time, because the system reuses process ids.
/// </summary>
internal sealed record LocalProcess(int Id, string StartTime)
{
    private const int StartTimeField = 19; // In /proc/ID/stat, counted from the state, which follows the program's name.

    public bool IsRunning => StartTimeOf(Id) == StartTime;

    /// <summary>Starts a node that writes its output to a file.</summary>
    public static LocalProcess Start(string log, string[] arguments)
    {
        string executable = Environment.ProcessPath!;
        string[] assemblyArgument = Path.GetFileNameWithoutExtension(executable) == "dotnet" ? [Environment.GetCommandLineArgs()[0]] : [];
        string? otherExecutable = Environment.GetEnvironmentVariable("CHRONIK");
        string[] nodeCommand =
            otherExecutable is { Length: > 0 } ? [otherExecutable, .. arguments] : [executable, .. assemblyArgument, .. arguments];
        using SafeFileHandle nothing = File.OpenNullHandle();
        using FileStream output = new(log, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        ProcessStartInfo start = new(nodeCommand[0], nodeCommand[1..])
        {
            // Ctrl-C in this terminal must not end the node. On Windows, it gets a hidden console of its own.
            StartDetached = !OperatingSystem.IsWindows(),
            CreateNoWindow = OperatingSystem.IsWindows(),
            StandardInputHandle = nothing,
            StandardOutputHandle = output.SafeFileHandle,
            StandardErrorHandle = output.SafeFileHandle,
            InheritedHandles = [], // Otherwise a script that reads our output would wait until the node ends.
        };
        try
        {
            int id = Process.StartAndForget(start);
            return new LocalProcess(id, StartTimeOf(id));
        }
        catch (Win32Exception e)
        {
            throw new CommandException($"{start.FileName} cannot be started: {Marshal.GetPInvokeErrorMessage(e.NativeErrorCode)}");
        }
    }

    /// <summary>Reads the process from a file; null if the process has ended.</summary>
    public static LocalProcess? Read(string file)
    {
        if (!File.Exists(file) || File.ReadAllLines(file) is not [var id, { Length: > 0 } startTime, ..]) return null;
        if (!int.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out int number)) return null;
        LocalProcess process = new(number, startTime);
        return process.IsRunning ? process : null;
    }

    public void Write(string file) => File.WriteAllText(file, $"{Id}\n{StartTime}\n");

    /// <summary>Ends the process without a warning, like a crash.</summary>
    public void Kill()
    {
        using Process process = Process.GetProcessById(Id);
        process.Kill(entireProcessTree: OperatingSystem.IsWindows()); // There, a script in CHRONIK stays as the parent of its node.
    }

    /// <summary>Asks the process to end. Windows can only kill it, which loses nothing: acknowledged records are on disk.</summary>
    public void Terminate()
    {
        if (OperatingSystem.IsWindows()) Kill();
        else Signal("TERM");
    }

    /// <summary>Suspends the process.</summary>
    /// <exception cref="CommandException">Windows cannot do this.</exception>
    public void Pause()
    {
        if (OperatingSystem.IsWindows()) throw new CommandException("Windows cannot pause a process");
        Signal("STOP");
    }

    public void Resume()
    {
        if (!OperatingSystem.IsWindows()) Signal("CONT");
    }

    /// <summary>The start time of a process, in the system's own units; empty if the process has ended.</summary>
    private static string StartTimeOf(int id)
    {
        try
        {
            if (OperatingSystem.IsLinux())
            {
                // The file reads "ID (NAME) STATE ...", and NAME may contain spaces. State Z is a zombie: a process that has ended.
                string status = File.ReadAllText($"/proc/{id}/stat");
                string[] fields = status[(status.LastIndexOf(')') + 2)..].Split(' ');
                return fields[0] == "Z" ? "" : fields[StartTimeField];
            }

            using Process process = Process.GetProcessById(id);
            return process.HasExited ? "" : process.StartTime.ToFileTimeUtc().ToString(CultureInfo.InvariantCulture);
        }
        catch (Exception e) when (e is IOException or ArgumentException or InvalidOperationException or Win32Exception)
        {
            return ""; // Win32Exception: the id now belongs to a process of the system or of another user.
        }
    }

    // The shell knows signals by name. Their numbers differ between systems.
    private void Signal(string name)
    {
        using Process kill = Process.Start("/bin/sh", ["-c", $"kill -{name} {Id}"]);
        kill.WaitForExit();
    }
}
