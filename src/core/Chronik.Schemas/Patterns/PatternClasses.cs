using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Chronik.Schemas;

/// <summary>The classes of characters that JavaScript, Java and .NET have names for.</summary>
internal static class PatternClasses
{
    /// <summary>In the order of <see cref="UnicodeCategory"/>.</summary>
    private static readonly string[] Categories =
        "Lu Ll Lt Lm Lo Mn Mc Me Nd Nl No Zs Zl Zp Cc Cf Cs Co Pc Pd Ps Pe Pi Pf Po Sm Sc Sk So Cn".Split(' ');

    private static readonly ConcurrentDictionary<string, Func<int, bool>> Blocks = [];

    /// <summary>Null if the letter after a backslash names no class. JSON Schema's \d and \w are ASCII.</summary>
    public static Func<int, bool>? OfEscape(int letter) => letter switch
    {
        'd' => code => code is >= '0' and <= '9',
        'w' => code => code == '_' || (code < 128 && char.IsAsciiLetterOrDigit((char)code)),
        's' => code => code <= char.MaxValue && char.IsWhiteSpace((char)code),
        'h' => code => code == '\t' || CharUnicodeInfo.GetUnicodeCategory(code) == UnicodeCategory.SpaceSeparator,
        'D' or 'W' or 'S' or 'H' => Not(OfEscape(char.ToLowerInvariant((char)letter))!),
        _ => null,
    };

    /// <exception cref="ArgumentException">The name in \p{name} is unknown.</exception>
    public static Func<int, bool> OfProperty(string name) => name switch
    {
        "Alpha" => Ranges("AZaz"),
        "Alnum" => Ranges("09AZaz"),
        "Digit" => Ranges("09"),
        "Lower" => Ranges("az"),
        "Upper" => Ranges("AZ"),
        "XDigit" => Ranges("09AFaf"),
        "ASCII" => Ranges("\0\u007F"),
        "Print" => Ranges(" ~"),
        "Graph" => Ranges("!~"),
        "Punct" => Ranges("!/:@[`{~"),
        "Blank" => Ranges("  \t\t"),
        "Cntrl" => Ranges("\0\u001F\u007F\u007F"),
        ['I', 's' or 'n', .. string rest] => OfUnicode(rest),
        _ => OfUnicode(name[(name.IndexOf('=') + 1)..]),
    };

    public static Func<int, bool> Not(Func<int, bool> accepts) => code => !accepts(code);

    public static Func<int, bool> InAnyCase(Func<int, bool> accepts) => code =>
    {
        if (accepts(code)) return true;
        if (!Rune.TryCreate(code, out Rune rune)) return false;
        return accepts(Rune.ToLowerInvariant(rune).Value) || accepts(Rune.ToUpperInvariant(rune).Value);
    };

    /// <summary>A test for inclusive ranges of code points. It uses a binary search, so it is fast however many ranges there are.</summary>
    public static Func<int, bool> Ranges(List<(int First, int Last)> ranges)
    {
        ranges.Sort();
        // Each range adds two edges: its first code point, and the one after its last. Ranges that touch or overlap are merged.
        List<int> edges = [];
        foreach ((int first, int last) in ranges)
        {
            if (edges.Count > 0 && first <= edges[^1]) edges[^1] = Math.Max(edges[^1], last + 1);
            else edges.AddRange(first, last + 1);
        }

        int[] sorted = [.. edges];
        return code =>
        {
            int index = sorted.AsSpan().BinarySearch(code);
            int edgesPassed = index < 0 ? ~index : index + 1;
            return edgesPassed % 2 == 1; // The edges alternate: a range starts, a range ends.
        };
    }

    /// <summary>Each two characters are the first and the last of a range.</summary>
    private static Func<int, bool> Ranges(string pairs) => Ranges([.. pairs.Chunk(2).Select(pair => ((int)pair[0], (int)pair[1]))]);

    private static Func<int, bool> OfUnicode(string name) => name switch
    {
        "Any" => _ => true,
        "Space" or "White_Space" or "WhiteSpace" or "javaWhitespace" => OfEscape('s')!,
        "Letter" or "Alphabetic" or "javaLetter" => OfCategory("L"),
        "Lowercase" or "Lowercase_Letter" or "javaLowerCase" => OfCategory("Ll"),
        "Uppercase" or "Uppercase_Letter" or "javaUpperCase" => OfCategory("Lu"),
        "Digit" or "Decimal_Number" or "javaDigit" => OfCategory("Nd"),
        "Number" or "Mark" or "Punctuation" or "Symbol" => OfCategory(name[..1]),
        "Control" => OfCategory("Cc"),
        "Latin" => Ranges("AZazªªººÀÖØöø\u02B8\u1D00\u1D25\u1E00\u1EFF\u2C60\u2C7F\uA722\uA7FF\uFB00\uFB06\uFF21\uFF3A\uFF41\uFF5A"),
        "Han" => Ranges([(0x2E80, 0x2FD5), (0x3005, 0x3007), (0x3400, 0x4DBF), (0x4E00, 0x9FFF), (0xF900, 0xFAD9), (0x20000, 0x323AF)]),
        "Hangul" => Ranges("\u1100\u11FF\u3131\u318E\uAC00\uD7FB"),
        { Length: 1 or 2 } => OfCategory(name),
        _ => Blocks.GetOrAdd(name, OfBlock),
    };

    private static Func<int, bool> OfCategory(string name)
    {
        int mask = 0;
        for (int i = 0; i < Categories.Length; i++)
        {
            if (Categories[i].StartsWith(name, StringComparison.Ordinal)) mask |= 1 << i;
        }

        if (mask == 0) throw new ArgumentException("No category has this name.", nameof(name));
        return code => (mask & (1 << (int)CharUnicodeInfo.GetUnicodeCategory(code))) != 0;
    }

    /// <summary>.NET has no table of Unicode scripts, such as Greek. The Unicode block of the same name stands in for the script.</summary>
    private static Func<int, bool> OfBlock(string name)
    {
        Regex block = new($@"\p{{Is{name}}}");
        return code => code <= char.MaxValue && block.IsMatch([(char)code]);
    }
}
