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
        if (words.SkipLast(names).FirstOrDefault(word => word.StartsWith('-')) is { } given)
        {
            string option = given.Split('=')[0];
            IEnumerable<Command> neighbours = at.Command.Parents.OfType<Command>().SelectMany(parent => parent.Subcommands);
            return neighbours.SelectMany(NamesOfOptions).Contains(option)
                ? $"{name} has no {option}"
                : $"there is no option {option}{SuggestionOr(Lists, option, Above(at).SelectMany(one => NamesOfOptions(one.Command)))}";
        }

        if (parsed.UnmatchedTokens is [var word, ..])
        {
            return at.Command.Subcommands.Count == 0
                ? $"{name} does not take {word}"
                : $"there is no command {name} {word}{SuggestionOr(Lists, word, at.Command.Subcommands.Select(one => one.Name))}";
        }

        if (parsed.Errors.Count == 0 || at.Command.Subcommands.Count > 0) return null;
        ParseError error = parsed.Errors[0];
        return error.SymbolResult switch
        {
            OptionResult { Tokens.Count: 0 } option => $"{option.Option.Name} needs a value",
            ArgumentResult { Tokens.Count: 0, Parent: CommandResult } argument => $"{name} needs {Described(argument.Argument)}",
            _ => error.Message,
        };
    }

    /// <summary>The command's name with those above it, such as "topic list".</summary>
    public static string NameOf(CommandResult command) =>
        string.Join(' ', Above(command).Reverse().Skip(1).Select(one => one.Command.Name));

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
