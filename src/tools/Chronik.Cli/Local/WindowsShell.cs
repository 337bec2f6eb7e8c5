using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Chronik.Cli;

/// <summary>Starts a program on Windows through cmd.exe, which stays behind and sends the program's output to a file.</summary>
internal static partial class WindowsShell
{
    /// <param name="command">The program and its arguments.</param>
    /// <param name="log">The output is appended to this file.</param>
    public static ProcessStartInfo StartInfo(IEnumerable<string> command, string log)
    {
        string line = $"{string.Join(' ', command.Select(Quote))} >>{Quote(log)} 2>&1 <nul";
        return new ProcessStartInfo(Path.Combine(Environment.SystemDirectory, "cmd.exe"), $"/d /s /c \"{line}\"")
        {
            // Otherwise the program inherits this process's handles, and a script that reads our output waits until the program ends.
            UseShellExecute = true,
            WindowStyle = ProcessWindowStyle.Hidden,
        };
    }

    /// <summary>
    /// Quotes an argument for both cmd.exe and the program. Quotes within it are doubled, and so are the backslashes before a quote or at
    /// its end, because the program halves both when it parses its command line.
    /// </summary>
    private static string Quote(string argument) =>
        $"\"{BackslashesBeforeQuote().Replace(argument, "$0$0").Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    [GeneratedRegex("""\\+(?="|\z)""")]
    private static partial Regex BackslashesBeforeQuote();
}
