using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary>Says in one line why a command line is not understood.</summary>
internal static class Misuse
{
    private const string HelpHint = "; --help lists them";

    /// <summary>Returns null if the command line is understood, asks for help, or lacks a command: then the help is shown.</summary>
    public static string? FindUsageError(ParseResult parsed, string[] args)
    {
        if (parsed.Action is HelpAction) return null;
        if (MisreadValues.Find(parsed, args) is { } misread) return misread;
        CommandResult current = parsed.CommandResult;
        string name = NameOf(current);
        int dashes = Array.IndexOf(args, "--");
        int wordsAfterDashes = dashes < 0 ? 0 : args.Length - dashes - 1; // Words after "--" are never options.
        string[] words = [.. current.Tokens.Select(token => token.Value), .. parsed.UnmatchedTokens];
        string? unmatched = parsed.UnmatchedTokens is [var first, ..] ? first : null;
        bool lacksCommand = current.Command.Subcommands.Count > 0;
        if (lacksCommand && unmatched is not null && !unmatched.StartsWith('-')) return NoCommand(current, unmatched);
        string? unknownOption = words.SkipLast(wordsAfterDashes).FirstOrDefault(word => word.Length > 1 && word.StartsWith('-'));
        if (unknownOption is not null) return NoOption(current, unknownOption.Split('=')[0]);
        if (unmatched is not null) return ExtraWord(current, unmatched);
        // A missing subcommand is no misuse: the help is shown instead.
        ParseError? error = parsed.Errors.FirstOrDefault(one => !lacksCommand || one.SymbolResult is not CommandResult);
        if (error is null) return null;
        return error.SymbolResult switch
        {
            OptionResult { IdentifierToken: null, Option: { Required: true } option } => $"{name} needs {option.Name} {option.HelpName}",
            OptionResult { Tokens.Count: 0 } option => $"{option.Option.Name} needs a value",
            ArgumentResult { Tokens.Count: 0, Parent: CommandResult } argument => $"{name} needs {Described(argument.Argument)}",
            _ => WrongValue.MessageOf(error),
        };
    }

    /// <summary>The command's name with those above it, such as "topic list".</summary>
    public static string NameOf(CommandResult command) =>
        string.Join(' ', SelfAndParents(command).Reverse().Skip(1).Select(one => one.Command.Name));

    public static IEnumerable<CommandResult> SelfAndParents(CommandResult command)
    {
        for (CommandResult? one = command; one is not null; one = one.Parent as CommandResult) yield return one;
    }

    public static IEnumerable<string> NamesOf(Option option) => option.Aliases.Prepend(option.Name);

    private static string NoCommand(CommandResult current, string word)
    {
        string command = $"{NameOf(current)} {word}";
        string advice = Hints.ForCommand(command) ?? SuggestionOr(HelpHint, word, current.Command.Subcommands.Select(one => one.Name));
        return $"there is no command {command}{advice}";
    }

    private static string NoOption(CommandResult current, string option)
    {
        string name = NameOf(current);
        if (Hints.ForOption(name, option) is { } hint) return $"there is no option {option}{hint}";
        IEnumerable<Command> siblingCommands = current.Command.Parents.OfType<Command>().SelectMany(parent => parent.Subcommands);
        if (siblingCommands.SelectMany(NamesOfOptions).Contains(option)) return $"{name} has no {option}";
        IEnumerable<string> known = SelfAndParents(current).SelectMany(level => NamesOfOptions(level.Command));
        return $"there is no option {option}{SuggestionOr(HelpHint, option, known)}";
    }

    // The word may be a password, which no message repeats.
    private static string ExtraWord(CommandResult current, string word) => NamesOfOptions(current.Command).Contains(Passwords.Option)
        ? $"{NameOf(current)} has a word too many. It asks for the password, or reads it from {Passwords.Option}"
        : $"{NameOf(current)} does not take {word}";

    private static IEnumerable<string> NamesOfOptions(Command command) => command.Options.SelectMany(NamesOf);

    private static string SuggestionOr(string other, string word, IEnumerable<string> known) =>
        Nearest.Question(word, known) is { Length: > 0 } suggestion ? suggestion : other;

    private static string Described(Argument argument) => argument.Description is { } text
        ? char.ToLowerInvariant(text[0]) + text[1..]
        : argument.Name;
}
