using System.Text.RegularExpressions;

namespace Chronik.Security;

/// <summary>Judges a regular expression by its text: can its first match end early, although it could match a whole name?</summary>
internal static partial class PatternEnds
{
    /// <summary>True if the pattern has a choice, and one of its alternatives need not reach the end of the name.</summary>
    public static bool MayStopEarly(string pattern)
    {
        // The pattern is reduced to its shape: $ stands for a part that reaches the end, and x for any other.
        string shape = Atom().Replace(pattern, atom => atom.Value is @"\z" or @"\Z" or ".*" or ".+" ? "$" : "x");
        if (!Choice().IsMatch(shape)) return false;
        while (InnerGroup().IsMatch(shape)) shape = InnerGroup().Replace(shape, group => ReachesEnd(group.Value[1..^1]) ? "$" : "x");
        return !ReachesEnd(shape);
    }

    private static bool ReachesEnd(string shape) => shape.Split('|').All(alternative => alternative.EndsWith('$'));

    [GeneratedRegex(@"\\.|\[(?:\\.|[^\]\\])*\]|\.[*+]")]
    private static partial Regex Atom();

    // Alternatives, optional and lazy parts, and repeated groups.
    [GeneratedRegex(@"\||(?<!\()\?|\)[*+{]")]
    private static partial Regex Choice();

    [GeneratedRegex(@"\([^()]*\)")]
    private static partial Regex InnerGroup();
}
