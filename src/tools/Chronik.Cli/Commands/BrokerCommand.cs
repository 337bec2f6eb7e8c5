using System.CommandLine;
using System.CommandLine.Parsing;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary>
/// The options of <c>chronik</c> without a command, which starts a broker, and of <c>chronik take-over</c>. Chronik.Server knows what they
/// mean.
/// </summary>
internal static class BrokerCommand
{
    public const string TakeOver = "take-over";
    public const string Check = "--check";
    public const string Yes = "--yes";
    public const string Registry = "--registry";

    private const string UsualRegistry = "127.0.0.1:8081";

    private static readonly string[] ValueOptions =
    [
        "--data", "--advertise", "--http", "--node-id", "--rack", "--datacenter", "--bootstrap-expect", "--kafka", "--akka", "--seed",
        Registry, "--config", "--set",
    ];

    /// <summary>The options that start a broker, for the shell's completion.</summary>
    public static Command Create() => Create("chronik", [Check]);

    /// <summary>For the shell's completion.</summary>
    public static Command CreateTakeOver() => Create(TakeOver, [Yes]);

    /// <summary>Returns the values of each option, in the order of the command line.</summary>
    /// <param name="args">Without the flags <see cref="Check"/> and <see cref="Yes"/>, which are never an option's value.</param>
    /// <param name="commands">The program's commands, to suggest one.</param>
    /// <exception cref="ClientException">A word is not understood. It is a misuse if the first word is an unknown command.</exception>
    public static ILookup<string, string> Parse(string[] args, IReadOnlyCollection<string> commands)
    {
        ParseResult parsed = LiteralParser.Parse(Create("chronik", flags: []), JoinValues([.. WithRegistryAt(UsualRegistry, args)]));
        List<(string Option, string Value)> given = [];
        // The tokens must come in pairs: an option, and its value.
        for (int i = 0; i < parsed.Tokens.Count; i += 2)
        {
            string word = parsed.Tokens[i].Value;
            if (word.StartsWith('-') && parsed.Tokens[i].Type != TokenType.Option) throw new ClientException(NoOption(word));
            if (parsed.Tokens[i].Type != TokenType.Option) throw new ClientException(NoCommand(word, commands)) { IsMisuse = i == 0 };
            if (i + 1 == parsed.Tokens.Count || parsed.Tokens[i + 1].Type != TokenType.Argument)
                throw new ClientException($"{word} needs a value");
            given.Add((word, parsed.Tokens[i + 1].Value));
        }

        return given.ToLookup(one => one.Option, one => one.Value, StringComparer.Ordinal);
    }

    /// <summary>Gives <see cref="Registry"/> an address where it has none.</summary>
    public static IEnumerable<string> WithRegistryAt(string address, string[] args)
    {
        for (int i = 0; i < args.Length; i++)
        {
            bool isAlone = args[i] == Registry && (i + 1 == args.Length || args[i + 1].StartsWith('-'));
            yield return isAlone ? $"{Registry}={address}" : args[i];
            // Pass an option's value on unexamined, so that Parse refuses "--registry" in that place.
            if (!isAlone && ValueOptions.Contains(args[i]) && i + 1 < args.Length) yield return args[++i];
        }
    }

    private static Command Create(string name, string[] flags)
    {
        Command command = new(name);
        foreach (string option in ValueOptions) command.Add(new Option<string[]>(option));
        foreach (string flag in flags) command.Add(new Option<bool>(flag));
        return command;
    }

    // The word after an option is its value, even if it begins with a dash, unless it names another option. System.CommandLine
    // guarantees that only for --option=VALUE, and takes an empty value only as a word of its own.
    private static IEnumerable<string> JoinValues(string[] args)
    {
        for (int i = 0; i < args.Length; i++)
        {
            string word = args[i];
            // The parser would also take --option:VALUE, so that --http:8080 would not be noticed as a mistake.
            if (word.Split(':') is [var name, _, ..] && ValueOptions.Contains(name)) throw new ClientException(NoOption(word));
            if (ValueOptions.Contains(word) && i + 1 < args.Length)
            {
                string value = args[++i];
                if (ValueOptions.Contains(value.Split('=')[0])) throw new ClientException(MisreadValues.NameAsValue(word, value));
                word = $"{word}={value}";
            }

            bool isEmpty = word.EndsWith('=') && ValueOptions.Contains(word[..^1]);
            yield return isEmpty ? word[..^1] : word;
            if (isEmpty) yield return string.Empty;
        }
    }

    private static string NoOption(string word)
    {
        string option = word.StartsWith("--", StringComparison.Ordinal) ? word.Split('=')[0] : word;
        string suggestion = option is "--port" or "--listen" or "--listeners"
            ? "; did you mean --kafka HOST:PORT?"
            : Nearest.Question(option, [.. ValueOptions, Check, "--help", "--version"]);
        return $"there is no option {option}{(suggestion.Length > 0 ? suggestion : ".")} --help lists them";
    }

    private static string NoCommand(string word, IReadOnlyCollection<string> commands) => Nearest.To(word, commands) is { } nearest
        ? $"there is no command {word}; did you mean {nearest}? --help lists them"
        : $"there is no command {word}. Without a command, chronik starts a broker. Commands: {string.Join(", ", commands)}";
}
