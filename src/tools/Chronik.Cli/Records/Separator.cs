using System.Globalization;
using System.Text.RegularExpressions;

namespace Chronik.Cli;

/// <summary>The text between key and value. Supports the escapes \t, \n, \r, \0 and \xHH.</summary>
internal static partial class Separator
{
    private const string Letters = "tnr0";
    private const string Characters = "\t\n\r\0";

    /// <summary>Replaces the escapes by their characters.</summary>
    public static string Parse(string text) => Escape().Replace(text, escape => CharacterOf(escape.Value).ToString());

    /// <summary>Makes invisible characters visible again, for messages.</summary>
    public static string Show(string separator) => string.Concat(separator.Select(EscapeOf));

    private static char CharacterOf(string escape)
    {
        if (escape[1] == 'x') return (char)byte.Parse(escape.AsSpan(2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
        return Characters[Letters.IndexOf(escape[1], StringComparison.Ordinal)];
    }

    private static string EscapeOf(char character)
    {
        int index = Characters.IndexOf(character, StringComparison.Ordinal);
        return index >= 0 ? $"\\{Letters[index]}" : $"{character}";
    }

    [GeneratedRegex(@"\\(?:[tnr0]|x[0-9A-Fa-f]{2})")]
    private static partial Regex Escape();
}
