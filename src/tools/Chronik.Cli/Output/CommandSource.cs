using System.Runtime.InteropServices;

namespace Chronik.Cli;

/// <summary>
/// Who has started a command. A terminal as input does not prove a person, because the commands of a script inherit its terminal.
/// </summary>
internal enum CommandSource
{
    Person,
    Script,

    /// <summary>Windows starts typed commands and those of scripts alike.</summary>
    Unknown,
}

internal static partial class CommandSources
{
    /// <summary>
    /// An interactive shell gives each typed command a process group of its own, within the shell's session. The commands of a script stay
    /// in the script's group.
    /// </summary>
    public static CommandSource OfProcess()
    {
        if (OperatingSystem.IsWindows()) return CommandSource.Unknown;
        if (GetProcessGroup() != Environment.ProcessId) return CommandSource.Script;
        // GetSession(0) returns the leader of this process's session. The command itself is that leader under ssh -t and docker exec -t,
        // which both people and scripts use.
        bool ownsTerminal = GetSession(0) == Environment.ProcessId;
        return ownsTerminal ? CommandSource.Unknown : CommandSource.Person;
    }

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int GetProcessGroup();

    [LibraryImport("libc", EntryPoint = "getsid")]
    private static partial int GetSession(int process);
}
