using Chronik.Server.Configuration.Hocon;

namespace Chronik.Server.Tests;

/// <summary>The meaning of HOCON texts, and errors with their position.</summary>
public sealed class HoconTests
{
    private static readonly Dictionary<string, string> Variables = new() { ["DIR"] = "/data" };

    [Theory]
    [InlineData("a = 1\nb { c = 2, d : x y }\nb.e = \" z \"", "{a=1 b={c=2 d=x y e= z }}")]
    [InlineData("{ \"a\" : { \"b.c\" : [1, 2] } }", "{a={b.c=[1 2]}}")]
    [InlineData("a = [1\n 2 # two\n 3,]\na += 4\nb += x", "{a=[1 2 3 4] b=[x]}")]
    [InlineData("a = 1 // one\na = \"# not // a comment\"", "{a=# not // a comment}")]
    [InlineData("a = \"\"\"x\ny\"\"\"\nb = \"\\u00e9\\t\\\\\"", "{a=x\ny b=é\t\\}")]
    [InlineData("a = null\nb = \"null\"", "{a=(null) b=null}")]
    [InlineData("a\u00a0=\u00a01\u00a0\n\ufeffb = 2", "{a=1 b=2}")]
    [InlineData("a = ${?no.such}\nb = 1\nb = ${?no.such}\nc = [1, ${?no.such}, 2]\nd = x${?no.such}y", "{b=1 c=[1 2] d=xy}")]
    [InlineData("dir = ./data\ndir = ${?DIR}\nlog = ${DIR}/log", "{dir=/data log=/data/log}")]
    [InlineData("path = /bin\npath = ${path}\":/usr/bin\"\np.q = 1\np.q = ${p.q}0", "{path=/bin:/usr/bin p={q=10}}")]
    [InlineData("o { x = 1 }\no = ${o} { y = 2 }", "{o={x=1 y=2}}")]
    [InlineData("base { a = 1 }\none = ${base} { b = 2 }\ntwo = ${base}\ntwo.a = 3", "{base={a=1} one={a=1 b=2} two={a=3}}")]
    public void A_text_means(string text, string expected) => Assert.Equal(expected, Show(Parse(text)));

    [Theory]
    [InlineData("a = ${b}\nb = ${a}")]
    [InlineData("a = ${a}")]
    [InlineData("a { b = ${a} }")]
    [InlineData("a = [${a}]")]
    public void A_circle_is_an_error(string text) => Assert.Contains("itself", Error(text), StringComparison.Ordinal);

    [Theory]
    [InlineData("a = 1\nb { c = 2", "line 2, column 10: expected '}' to close the brace of line 2, column 3, found the end of the text")]
    [InlineData("a = 1\n}", "line 2, column 1: expected a key, found '}' without an opening brace")]
    [InlineData("a\nb = 1", "line 1, column 2: expected '=', ':', '+=' or '{' after the key a, found the end of the line")]
    [InlineData("x {\n  a = }", "line 2, column 7: expected a value for a, found '}'")]
    [InlineData("a = localhost:9092", "line 1, column 14: expected a new line or a comma after the value, found ':'<hint>")]
    [InlineData("a = *:9092", "line 1, column 5: expected a value for a, found '*'<hint>")]
    [InlineData("a = [1, 2\nb = 3", "line 2, column 3: expected a new line, a comma or ']' after the value, found '='<hint>")]
    [InlineData("a = [1, 2", "line 1, column 10: expected ']' to close the bracket of line 1, column 5, found the end of the text")]
    [InlineData("a = \"b\nc = 1", "line 1, column 5: expected a closing quote in the same line")]
    [InlineData("a = \"\"\"b", "line 1, column 5: expected three closing quotes")]
    [InlineData("a = $b", "line 1, column 5: expected '{' after '$'; a literal '$' has to be quoted")]
    [InlineData("\n\n  a = ${b.c}", "line 3, column 7: ${b.c} is neither a path of this file nor an environment variable")]
    [InlineData("a. = 1", "line 1, column 4: expected a key after the dot, found '='")]
    [InlineData("a = 1,,b = 2", "line 1, column 7: expected a value after the comma, found another comma")]
    [InlineData("a = { b = 1 } c", "line 1, column 5: an object, a list and text cannot be joined in one value")]
    [InlineData("include \"x\"", "line 1, column 1: include \"x\" is not possible here")]
    [InlineData("a = 1\na += 2", "line 2, column 1: a is not a list, += is not possible")]
    [InlineData("[a]\nb = 1", "line 1, column 1: expected a key, found '['; a section is written NAME { ... }")]
    [InlineData(
        "a = /x; # c", "line 1, column 7: expected the end of the line, found ';'; leave it out, or quote the value if it belongs to it")]
    [InlineData("a = 'x'", "line 1, column 5: found ', which does not quote text here: write \"...\" with straight double quotes")]
    [InlineData("a = [“x”]", "line 1, column 6: found “, which does not quote text here: write \"...\" with straight double quotes")]
    [InlineData("«a» = x", "line 1, column 1: found «, which does not quote text here: write \"...\" with straight double quotes")]
    [InlineData("a = x\u200b", "line 1, column 6: found the invisible character U+200B: delete it")]
    [InlineData("a = \"x\ufffd\"", "line 1, column 7: found a character that is not UTF-8: save the file as UTF-8")]
    public void A_mistake_is_pointed_at(string text, string message) =>
        Assert.Equal(message.Replace("<hint>", "; if it belongs to the value, quote the value", StringComparison.Ordinal), Error(text));

    [Theory]
    [InlineData("64 KiB", 65536L)]
    [InlineData("1.5k", 1536L)]
    [InlineData("1 MB", 1_000_000L)]
    [InlineData("9007199254740993", 9007199254740993L)]
    [InlineData("8 EiB", null)]
    [InlineData("many", null)]
    [InlineData("", null)]
    public void A_size_is_a_number_of_bytes(string text, long? bytes) => Assert.Equal(bytes, HoconUnits.Size(text));

    [Theory]
    [InlineData("500 ms", 500.0)]
    [InlineData("250", 250.0)]
    [InlineData("1.5s", 1500.0)]
    [InlineData("2 minutes", 120_000.0)]
    [InlineData("3 parsecs", null)]
    [InlineData("", null)]
    public void A_duration_is_a_time(string text, double? milliseconds) =>
        Assert.Equal(milliseconds, HoconUnits.Duration(text)?.TotalMilliseconds);

    /// <summary>For any text, the parser returns an object, or an error that names a line.</summary>
    [Fact]
    public void Random_text_never_breaks_the_parser()
    {
        const string Alphabet = "ab.1 \n\n\"\"{}[]=:,+$?{}#/\\\t;'";
        for (int seed = 0; seed < 3000; seed++)
        {
            Random random = new(seed);
            string text = new([.. Enumerable.Range(0, random.Next(60)).Select(_ => Alphabet[random.Next(Alphabet.Length)])]);
            try
            {
                HoconObject read = Parse(text);
                Assert.Equal(Show(read), Show(Parse(HoconWriter.Write(read))));
            }
            catch (FormatException e)
            {
                Assert.True(e.Message.StartsWith("line ", StringComparison.Ordinal), $"seed {seed}: {e.Message}");
            }
        }
    }

    [Fact]
    public void Depth_is_limited() => Assert.Contains("levels", Error("a = " + new string('[', 100_000)), StringComparison.Ordinal);

    private static HoconObject Parse(string text) =>
        HoconParser.Parse(new HoconSource(text) { Environment = name => Variables.GetValueOrDefault(name) });

    private static string Error(string text) => Assert.Throws<FormatException>(() => Parse(text)).Message;

    private static string Show(HoconObject value) => $"{{{string.Join(' ', value.Members.Select(m => $"{m.Key}={Show(m.Value)}"))}}}";

    private static string Show(HoconValue value) =>
        value.Object is { } members ? Show(members)
        : value.List is { } items ? $"[{string.Join(' ', items.Select(Show))}]"
        : value.Text ?? "(null)";
}
