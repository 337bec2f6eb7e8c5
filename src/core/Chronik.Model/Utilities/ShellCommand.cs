namespace Chronik;

/// <summary>Writes <c>chronik</c> commands that people can paste into a POSIX shell.</summary>
internal static class ShellCommand
{
    public static string Line(IEnumerable<string> arguments) => $"chronik {Join(arguments)}";

    /// <summary>A command that takes a name. A name that looks like an option goes to the end, behind two dashes.</summary>
    public static string LineWithName(string[] verbs, string name, params IEnumerable<string> options) =>
        Line(name.StartsWith('-') ? [.. verbs, .. options, "--", name] : [.. verbs, name, .. options]);

    public static string Join(IEnumerable<string> arguments) => string.Join(' ', arguments.Select(Words.Quoted));
}
