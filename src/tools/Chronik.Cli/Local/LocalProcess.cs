using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Chronik.Cli;

/// <summary>
/// A process that outlives the command that started it. Identified by its id and start time, because the system reuses process ids.
/// </summary>
internal sealed partial record LocalProcess(int Id, string StartTime)
{
    /// <summary>The hidden command that starts a node on Unix; see <see cref="Become"/>.</summary>
    public const string Verb = "become";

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
        ProcessStartInfo start = OperatingSystem.IsWindows()
            ? WindowsShell.StartInfo(nodeCommand, log)
            : new ProcessStartInfo(executable, [.. assemblyArgument, LocalCommand.Name, Verb, log, .. nodeCommand]);
        using Process process = Process.Start(start)!;
        return new LocalProcess(process.Id, StartTimeOf(process.Id));
    }

    /// <summary>Reads the process from a file; null if the process has ended.</summary>
    public static LocalProcess? Read(string file)
    {
        if (!File.Exists(file) || File.ReadAllLines(file) is not [var id, { Length: > 0 } startTime, ..]) return null;
        if (!int.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out int number)) return null;
        LocalProcess process = new(number, startTime);
        return process.IsRunning ? process : null;
    }

    /// <summary>
    /// Replaces this process by another program that writes to a file. First leaves the terminal, so that Ctrl-C there does not end the
    /// program.
    /// </summary>
    public static int Become(string log, string program, string[] arguments)
    {
        _ = StartNewSession();
        using FileStream nothing = new("/dev/null", FileMode.Open, FileAccess.Read);
        using FileStream output = new(log, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        _ = Redirect(nothing.SafeFileHandle, 0); // stdin
        _ = Redirect(output.SafeFileHandle, 1); // stdout
        _ = Redirect(output.SafeFileHandle, 2); // stderr
        _ = ReplaceProcess(program, [program, .. arguments, null]); // Returns only if it fails. Null ends the list of arguments.
        throw new CommandException($"{program} cannot be started: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    public void Write(string file) => File.WriteAllText(file, $"{Id}\n{StartTime}\n");

    /// <summary>Ends the process without a warning, like a crash.</summary>
    public void Kill()
    {
        using Process process = Process.GetProcessById(Id);
        process.Kill(entireProcessTree: OperatingSystem.IsWindows()); // On Windows, this process is the shell that runs the node.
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

    [LibraryImport("libc", EntryPoint = "setsid")]
    private static partial int StartNewSession();

    [LibraryImport("libc", EntryPoint = "dup2")]
    private static partial int Redirect(SafeHandle file, int number);

    [LibraryImport("libc", EntryPoint = "execvp", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ReplaceProcess(string program, string?[] arguments);
}
