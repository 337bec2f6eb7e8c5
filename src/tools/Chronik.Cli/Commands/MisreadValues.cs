using System.CommandLine;
using System.CommandLine.Parsing;

namespace Chronik.Cli;

/// <summary>Finds words that the parser accepts, but not as the user means them.</summary>
internal static class MisreadValues
{
    /// <summary>Null if there is none.</summary>
    public static string? Find(ParseResult parsed, string[] args) => OptionUse.Typed(parsed)
        .Select(given => given.Option.ValueType == typeof(bool) ? OfFlag(given, parsed, args) : OfOption(given, parsed, args))
        .FirstOrDefault(problem => problem is not null);

    public static string NameAsValue(string option, string word) =>
        $"{option} needs a value, but {word.Split('=')[0]} is an option. If you mean it as the value, write {option}=VALUE";

    // After an empty variable, as in `--as $NAME --dry-run`, the parser takes the next option for the value.
    private static string? OfOption(OptionResult given, ParseResult parsed, string[] args)
    {
        string? word = given.Tokens.Select(token => token.Value)
            .FirstOrDefault(value => value.StartsWith('-') && !JoinedValues(given.Option, args).Contains(value) && IsOption(value, parsed));
        return word is null ? null : NameAsValue(given.Option.Name, word);
    }

    private static string? OfFlag(OptionResult given, ParseResult parsed, string[] args)
    {
        string name = given.Option.Name;
        // The parser would set the flag, and take the value for an argument: `topic delete a --yes=no` would delete the topic no.
        if (JoinedValues(given.Option, args).FirstOrDefault(value => value.Length > 0 && !bool.TryParse(value, out _)) is { } wrong)
            return $"{name}={wrong}: must be true or false";
        // The parser would keep false in `--dry-run=false --dry-run`.
        if (given.Tokens is not [var only] || !bool.TryParse(only.Value, out bool isSet) || isSet) return null;
        bool isSetLater = parsed.Tokens.SkipWhile(token => !ReferenceEquals(token, only))
            .Any(token => token.Type == TokenType.Option && Misuse.NamesOf(given.Option).Contains(token.Value));
        return isSetLater ? $"{name} is both false and true" : null;
    }

    /// <summary>The values that are written as NAME=VALUE or NAME:VALUE.</summary>
    private static IEnumerable<string> JoinedValues(Option option, string[] args) => args.TakeWhile(word => word != "--")
        .Select(word => word.Split(['=', ':'], 2)).Where(parts => parts.Length == 2 && Misuse.NamesOf(option).Contains(parts[0]))
        .Select(parts => parts[1]);

    // Long names of other commands count too: a user may believe that this one has --dry-run.
    private static bool IsOption(string word, ParseResult parsed)
    {
        IEnumerable<Command> commands = word.StartsWith("--", StringComparison.Ordinal)
            ? SelfAndBelow(parsed.RootCommandResult.Command)
            : Misuse.SelfAndParents(parsed.CommandResult).Select(level => level.Command);
        return commands.SelectMany(command => command.Options).SelectMany(Misuse.NamesOf).Contains(word.Split('=')[0]);
    }

    private static IEnumerable<Command> SelfAndBelow(Command command) => command.Subcommands.SelectMany(SelfAndBelow).Prepend(command);
}
