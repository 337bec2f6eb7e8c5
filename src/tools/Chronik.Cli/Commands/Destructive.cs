using System.CommandLine;
using System.CommandLine.Parsing;

namespace Chronik.Cli;

/// <summary>Tells which command lines do harm in the wrong cluster: all but those that only read or add something.</summary>
internal static class Destructive
{
    /// <summary>A new command counts as destructive until it is listed here.</summary>
    public static bool Is(ParseResult parsed)
    {
        HashSet<string> given =
        [
            .. OptionUse.Typed(parsed).Select(one => one.Option).Where(option => option is not Option<bool> flag || parsed.GetValue(flag))
                .Select(option => option.Name),
            .. parsed.CommandResult.Children.OfType<ArgumentResult>().Where(one => one.Tokens.Count > 0).Select(one => one.Argument.Name),
        ];
        return !given.Contains("--dry-run") && parsed.CommandResult.Command.Name switch
        {
            "list" or "describe" or "status" or "count" or "get" or "diff" or "check" or "plan" or "verify" => false,
            "moves" or "quorum" or "can-stop" or "add" or "backups" => false,
            "create" or "produce" or "register" or "backup" or "elect" or "balance" or "renew" => given.Contains("--cancel"),
            "restore" => !given.Contains("--as"),
            "config" => given.Contains("KEY=VALUE") || given.Contains("--reset"),
            "level" => given.Contains("N"),
            "compatibility" => given.Contains("LEVEL"),
            "reset" => given.Contains("--execute"),
            "consume" => given.Contains("--group") || given.Contains("--share-group"),
            _ => true,
        };
    }
}
