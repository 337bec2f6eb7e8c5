using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary>Says in one line why a command line is not understood.</summary>
internal static class Misuse
{
    private const string Lists = "; --help lists them";

    /// <summary>Returns null if the command line is understood, asks for help, or lacks a command: then the help is shown.</summary>
    public static string? Of(ParseResult parsed, string[] args)
    {
        if (parsed.Action is HelpAction) return null;
        CommandResult at = parsed.CommandResult;
        string name = NameOf(at);
        int dashes = Array.IndexOf(args, "--");
        int names = dashes < 0 ? 0 : args.Length - dashes - 1; // Not options.
        string[] words = [.. at.Tokens.Select(token => token.Value), .. parsed.UnmatchedTokens];
        string? unmatched = parsed.UnmatchedTokens is [var first, ..] ? first : null;
        bool lacksCommand = at.Command.Subcommands.Count > 0;
        if (lacksCommand && unmatched is not (null or ['-', ..])) return NoCommand(at, unmatched);
        if (words.SkipLast(names).FirstOrDefault(word => word is ['-', _, ..]) is { } given) return NoOption(at, given.Split('=')[0]);
        if (unmatched is not null) return TooMuch(at, unmatched);
        ParseError? error = parsed.Errors.FirstOrDefault(one => !lacksCommand || one.SymbolResult is not CommandResult);
        if (error is null) return null;
        return error.SymbolResult switch
        {
            OptionResult { IdentifierToken: null, Option: { Required: true } option } => $"{name} needs {option.Name} {option.HelpName}",
            OptionResult { Tokens.Count: 0 } option => $"{option.Option.Name} needs a value",
            ArgumentResult { Tokens.Count: 0, Parent: CommandResult } argument => $"{name} needs {Described(argument.Argument)}",
            _ => WrongValue.Of(error),
        };
    }

    /// <summary>The command's name with those above it, such as "topic list".</summary>
    public static string NameOf(CommandResult command) =>
        string.Join(' ', Above(command).Reverse().Skip(1).Select(one => one.Command.Name));

    private static string NoCommand(CommandResult at, string word)
    {
        string command = $"{NameOf(at)} {word}";
        string advice = Hints.ForCommand(command) ?? SuggestionOr(Lists, word, at.Command.Subcommands.Select(one => one.Name));
        return $"there is no command {command}{advice}";
    }

    private static string NoOption(CommandResult at, string option)
    {
        string name = NameOf(at);
        if (Hints.ForOption(name, option) is { } hint) return $"there is no option {option}{hint}";
        IEnumerable<Command> neighbours = at.Command.Parents.OfType<Command>().SelectMany(parent => parent.Subcommands);
        return neighbours.SelectMany(NamesOfOptions).Contains(option)
            ? $"{name} has no {option}"
            : $"there is no option {option}{SuggestionOr(Lists, option, Above(at).SelectMany(one => NamesOfOptions(one.Command)))}";
    }

    // The word may be a password, which no message repeats.
    private static string TooMuch(CommandResult at, string word) => NamesOfOptions(at.Command).Contains(Passwords.Option)
        ? $"{NameOf(at)} has a word too many. It asks for the password, or reads it from {Passwords.Option}"
        : $"{NameOf(at)} does not take {word}";

    private static IEnumerable<CommandResult> Above(CommandResult command)
    {
        for (CommandResult? one = command; one is not null; one = one.Parent as CommandResult) yield return one;
    }

    private static IEnumerable<string> NamesOfOptions(Command command) =>
        command.Options.SelectMany(option => option.Aliases.Prepend(option.Name));

    private static string SuggestionOr(string other, string word, IEnumerable<string> known) =>
        Nearest.Question(word, known) is { Length: > 0 } suggestion ? suggestion : other;

    private static string Described(Argument argument) => argument.Description is { } text
        ? char.ToLowerInvariant(text[0]) + text[1..]
        : argument.Name;
}
