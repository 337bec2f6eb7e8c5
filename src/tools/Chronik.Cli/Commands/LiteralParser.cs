using System.CommandLine;

namespace Chronik.Cli;

/// <summary>Parses command lines whose values are paths and settings, which may begin with any character.</summary>
internal static class LiteralParser
{
    /// <summary>Parses without response files (@FILE), and without bundles of short options (-abc).</summary>
    public static ParseResult Parse(Command root, IEnumerable<string> args)
    {
        ParserConfiguration configuration = new() { ResponseFileTokenReplacer = null, EnablePosixBundling = false };
        return root.Parse([root.Name, .. args], configuration); // The parser drops a first word that is the root's name.
    }
}
