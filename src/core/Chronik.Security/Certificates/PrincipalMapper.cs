using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Chronik.Security;

/// <summary>
/// Makes names of users out of the names of certificates, by the rules in <c>ssl.principal.mapping.rules</c>. The first rule that matches
/// the whole name wins.
/// </summary>
/// <remarks>
/// A rule is <c>DEFAULT</c>, which keeps the name, or <c>RULE:pattern/replacement/</c>, optionally followed by L or U for lower or upper
/// case. For example, <c>RULE:^CN=(.*?),.*$/$1/L</c> maps <c>CN=Alice,O=Shop</c> to <c>alice</c>.
/// </remarks>
public sealed partial class PrincipalMapper
{
    private readonly List<Rule> _rules = [];

    /// <summary>Reads rules that are separated by commas; throws <see cref="FormatException"/> with the wrong part.</summary>
    public PrincipalMapper(string rules)
    {
        string rest = rules.Trim();
        while (rest.Length > 0)
        {
            Match match = RuleForm().Match(rest);
            if (!match.Success) throw new FormatException($"Invalid rule: {rest}");
            rest = rest[match.Length..];
            if (match.Groups["pattern"].Success) _rules.Add(Rule.Parse(match));
            else if (match.Groups["default"].Success) _rules.Add(Rule.Default);
        }
    }

    /// <summary>The name of the user for the name of a certificate; null when no rule matches: such a client is refused.</summary>
    public string? Map(string distinguishedName)
    {
        try
        {
            return _rules.Select(rule => rule.Apply(distinguishedName)).FirstOrDefault(name => name is not null);
        }
        catch (RegexMatchTimeoutException)
        {
            return null; // Not the next rule: it could give the client a name that is not meant for it.
        }
    }

    [GeneratedRegex("""
        ^\s*(?:(?<default>DEFAULT)|RULE:(?<pattern>(?:\\.|[^\\/])*)/(?<replacement>(?:\\.|[^\\/])*)/(?<case>[LU]?))?\s*(?:,|\z)
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.CultureInvariant)]
    private static partial Regex RuleForm();

    /// <summary>As in Kafka, the anchored pattern decides whether a rule applies, and the plain one what it replaces.</summary>
    private sealed record Rule(Regex? Pattern, Regex? Anchored, string Replacement, string Case)
    {
        public static readonly Rule Default = new(null, null, "", "");

        public static Rule Parse(Match match)
        {
            string pattern = match.Groups["pattern"].Value;
            try
            {
                Regex regex = new(pattern, RegexOptions.CultureInvariant, TimeSpan.FromSeconds(1));
                Regex anchored = new($@"\A(?:{pattern})\z", regex.Options, regex.MatchTimeout);
                return new Rule(regex, anchored, match.Groups["replacement"].Value, match.Groups["case"].Value);
            }
            catch (ArgumentException e)
            {
                throw new FormatException($"Invalid rule: {match.Value.Trim()}: {e.Message}", e);
            }
        }

        public string? Apply(string name)
        {
            if (Pattern is null) return name;
            if (!Anchored!.IsMatch(name)) return null;
            string mapped = Pattern.Replace(name, Expand);
            return Case switch
            {
                "L" => mapped.ToLowerInvariant(),
                "U" => mapped.ToUpperInvariant(),
                _ => mapped,
            };
        }

        /// <summary>
        /// Java's replacements: <c>$1</c> and <c>${name}</c> are groups, and a backslash takes the next character as it is.
        /// </summary>
        private string Expand(Match match)
        {
            StringBuilder text = new();
            for (int i = 0; i < Replacement.Length; i++)
            {
                char next = Replacement[i];
                if (next == '\\' && i + 1 < Replacement.Length)
                {
                    i++;
                    text.Append(Replacement[i]);
                }
                else if (next == '$' && GroupAt(match, i + 1, out int length) is { } group)
                {
                    text.Append(group);
                    i += length;
                }
                else
                {
                    text.Append(next);
                }
            }

            return text.ToString();
        }

        /// <summary>
        /// The text of the regex group named after a $, or null. The length is that of its number or {name} in the replacement.
        /// </summary>
        private string? GroupAt(Match match, int start, out int length)
        {
            length = 0;
            if (start < Replacement.Length && Replacement[start] == '{')
            {
                int end = Replacement.IndexOf('}', start);
                if (end < 0) return null;
                length = end + 1 - start;
                return match.Groups[Replacement[(start + 1)..end]].Value;
            }

            // As in Java, further digits belong to the number only while there is such a group.
            int number = 0;
            while (start + length < Replacement.Length && char.IsAsciiDigit(Replacement[start + length]))
            {
                int longer = 10 * number + CharUnicodeInfo.GetDecimalDigitValue(Replacement[start + length]);
                if (length > 0 && longer >= match.Groups.Count) break;
                number = longer;
                length++;
            }

            return length > 0 && number < match.Groups.Count ? match.Groups[number].Value : null;
        }
    }
}
