using System.CommandLine;

namespace Chronik.Cli;

/// <summary>The commands for who may do what, and how much.</summary>
internal static class AccessCommands
{
    public static Command[] Create(Runner run) =>
        [UserCommands.Create(run), AclCommands.Create(run), QuotaCommands.Create(run), TokenCommands.Create(run)];
}
