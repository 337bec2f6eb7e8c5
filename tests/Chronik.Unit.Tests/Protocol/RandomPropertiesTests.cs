using System.Text;
using Chronik.Protocol.Clients;

namespace Chronik.Protocol.Tests;

/// <summary>Java's format of properties, and the login within it, with random input.</summary>
public sealed class RandomPropertiesTests
{
    private const int Seeds = 2_000;
    private const string Letters = "ab.utnrf07 \t\f\r\n=:#!\\\"';/*ü€";

    private static readonly string[] LineEnds = ["\n", "\r\n", "\r"];
    private static readonly string[] Spaces = ["", "", " ", "\t", " \f "];
    private static readonly string[] Separators = ["=", ":", " ", " = ", "\t:", "\f"];
    private static readonly string[] Fillers = ["", "  ", "# a=b", "! a=b", " # goes not on\\"];

    [Fact]
    public void Every_spelling_of_a_file_gives_its_values()
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            Random random = new(seed);
            Dictionary<string, string> expected = [];
            StringBuilder file = new();
            for (int lines = random.Next(5); lines > 0; lines--)
            {
                (string key, string value) = (TextOf(random, 1, 4), TextOf(random, 0, 9));
                expected[key] = value.Trim();
                file.Append(Any(random, Fillers)).Append(Any(random, LineEnds)).Append(Any(random, Spaces));
                file.Append(Spelled(random, key, isKey: true)).Append(Any(random, Separators)).Append(Spelled(random, value, isKey: false));
                if (lines > 1 || random.Next(2) == 0) file.Append(Any(random, LineEnds));
            }

            IReadOnlyDictionary<string, string> read = new ClientProperties(file.ToString()).Values;
            Assert.True(read.Count == expected.Count && !read.Except(expected).Any(), $"seed {seed}: {file}");
        }
    }

    [Fact]
    public void Every_password_passes_both_layers_of_escapes()
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            Random random = new(seed);
            string password = TextOf(random, 0, 12);
            string quote = Any(random, ["\"", "'"]);
            string quoted = password.Replace("\\", "\\\\").Replace(quote, $"\\{quote}").Replace("\n", "\\n").Replace("\r", "\\r");
            string jaas = Spelled(random, $"Module required password={quote}{quoted}{quote} username=anna;", isKey: false);
            string file = $"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config={jaas}";
            SaslCredentials login = new ClientProperties(file).Login!;
            Assert.True((login.User, login.Password) == ("anna", password), $"seed {seed}: {jaas}");
        }
    }

    [Fact]
    public void Any_text_is_read_or_refused()
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            string text = TextOf(new Random(seed), 0, 30);
            Exception? failure = Record.Exception(() => (JaasConfig.OptionsOf(text), new ClientProperties(text)));
            Assert.True(failure is null or FormatException, $"seed {seed}: {failure}");
        }
    }

    [Theory]
    [InlineData(@"a=\u41")]
    [InlineData(@"a=\u004")]
    [InlineData(@"\u41=b")]
    public void An_escape_with_too_few_digits_is_refused(string text) => Assert.Throws<FormatException>(() => new ClientProperties(text));

    private static string Any(Random random, string[] choices) => choices[random.Next(choices.Length)];

    private static string TextOf(Random random, int least, int most) => random.GetString(Letters, random.Next(least, most + 1));

    /// <summary>Writes each letter in one of the ways that Java's format allows, and breaks lines between letters.</summary>
    private static string Spelled(Random random, string text, bool isKey) => string.Concat(text.Select((letter, at) =>
    {
        bool breaks = at > 0 && random.Next(8) == 0;
        bool isSpecial = (isKey || at == 0 || breaks) && " =:#!".Contains(letter);
        string spelled = random.Next(6) == 0 ? $"\\u{(int)letter:x4}" : letter switch
        {
            '\t' => @"\t",
            '\f' => @"\f",
            '\r' => @"\r",
            '\n' => @"\n",
            _ when letter == '\\' || isSpecial || (!"utnrf".Contains(letter) && random.Next(6) == 0) => $"\\{letter}",
            _ => $"{letter}",
        };
        return breaks ? $"\\{Any(random, LineEnds)}{Any(random, Spaces)}{spelled}" : spelled;
    }));
}
