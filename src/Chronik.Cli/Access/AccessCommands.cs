using System.CommandLine;

namespace Chronik.Cli;

/// <summary>The commands for who may do what, and how much.</summary>
internal static class AccessCommands
{
    public static Command[] Create(Runner run) =>
        [UserCommands.Create(run), AclCommands.Create(run), QuotaCommands.Create(run), TokenCommands.Create(run)];

    /// <summary>Tells the user something that is not a result. It appears after the results so far.</summary>
    public static void Note(this Session session, string text)
    {
        session.Terminal.Text.Flush();
        session.Terminal.Errors.WriteLine($"chronik: {text}");
    }
}
