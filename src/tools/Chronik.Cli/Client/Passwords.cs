using System.CommandLine;

namespace Chronik.Cli;

/// <summary>Reads a password from a file or a prompt. No option takes one, because other users of the machine see command lines.</summary>
internal static class Passwords
{
    public const string Option = "--password-file";

    public static Option<string> NewOption(string secret = "password") =>
        new(Option) { Description = $"Read the {secret} from this file; - is the input", HelpName = "FILE" };

    /// <param name="file">The value of <see cref="Option"/>: a path, - for the standard input, or null to ask.</param>
    /// <param name="isNew">Whether to ask twice.</param>
    /// <exception cref="CommandException">There is no password.</exception>
    public static string Read(Terminal terminal, string user, string? file, bool isNew)
    {
        string password = file is null ? Ask(terminal, user, isNew) : ReadFile(terminal, file);
        return password.Length > 0 ? password : throw new CommandException("the password is empty", ExitCodes.Usage);
    }

    private static string Ask(Terminal terminal, string user, bool isNew)
    {
        const string NeedsFile = $"without a terminal, name the password's file with {Option} FILE, or - for the input";
        if (!terminal.CanAsk) throw new CommandException(NeedsFile, ExitCodes.Usage);
        string password = terminal.AskSecret($"Password for {user}: ");
        if (isNew && terminal.AskSecret("Again: ") != password) throw new CommandException("the two passwords differ", ExitCodes.Usage);
        return password;
    }

    private static string ReadFile(Terminal terminal, string file)
    {
        try
        {
            string text = terminal.ReadText(file).TrimEnd('\r', '\n');
            return text.AsSpan().ContainsAny('\r', '\n')
                ? throw new CommandException($"{Option} {file}: has several lines; a password has one", ExitCodes.Usage)
                : text;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or FormatException)
        {
            throw new CommandException($"{Option} {file}: {e.Message}", ExitCodes.Usage);
        }
    }
}
