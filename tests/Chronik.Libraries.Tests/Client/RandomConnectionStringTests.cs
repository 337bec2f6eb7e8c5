using Chronik.Server.Configuration;

namespace Chronik.Client.Tests;

/// <summary>Connection strings with random input. None of these tests connects.</summary>
public sealed class RandomConnectionStringTests
{
    private const int Seeds = 3_000;
    private const string Servers = "a.example:9092,[::1]:9093";

    private static readonly string[] Parts = ["a", "7", "ü", " ", ";", "=", "\"", "'", "\\", "{", ",", "Tls=", "User="];
    private static readonly string[] Spaces = ["", "", " ", "\t", "\r\n"];

    [Fact]
    public void Every_spelling_gives_its_options()
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            Random random = new(seed);
            string password = TextOf(random, Parts);
            string user = TextOf(random, Parts[..^2]); // Only a password may look like a further option.
            bool tls = random.Next(2) == 0;
            string[] pairs = [Pair(random, "Password", password), Pair(random, "User", user), Pair(random, "Tls", $"{tls}")];
            random.Shuffle(pairs);
            string text = random.Next(2) == 0
                ? $"{Servers};{string.Join(';', pairs)}"
                : $"{string.Join(";;", pairs)};{Pair(random, "BootstrapServers", Servers)};";

            ChronikClientOptions read = new();
            Exception? failure = Record.Exception(() => ConnectionString.Read(text, read));
            bool isSame = (read.BootstrapServers, read.User, read.Password, read.Tls) == (Servers, user, password, tls);
            Assert.True(failure is null && isSame, $"seed {seed}: {text} {failure}");
        }
    }

    [Fact]
    public void Any_text_is_read_or_refused()
    {
        string[] parts = [.. Parts, ";", "\0", "\n", Servers, "Password=", "Timeout=", "Topics=", "MaxBufferedBytes=", "true"];
        for (int seed = 0; seed < Seeds; seed++)
        {
            string text = TextOf(new Random(seed), parts);
            Exception? failure = Record.Exception(() => ConnectionString.Read(text, new ChronikClientOptions()));
            Assert.True(failure is null or ChronikStartException, $"seed {seed}: {text} {failure}");
        }
    }

    [Fact]
    public void A_refusal_shows_no_part_of_a_password_that_lacks_its_quotes()
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            string text = $"{Servers};Password={TextOf(new Random(seed), ["xq", "xq", "xq7", ";", "=", "'", " "])};Tls=true";
            Exception? failure = Record.Exception(() => ConnectionString.Read(text, new ChronikClientOptions()));
            Assert.False(failure?.Message.Contains("xq", StringComparison.OrdinalIgnoreCase) ?? false, $"seed {seed}: {failure?.Message}");
        }
    }

    private static string TextOf(Random random, string[] parts) => string.Concat(random.GetItems(parts, random.Next(1, 9)));

    private static string Pair(Random random, string key, string value)
    {
        bool mayBeBare = value == value.Trim() && !value.AsSpan().ContainsAny(";\"'") && value[0] != '=';
        string quote = random.GetItems<string>(mayBeBare ? ["", "\"", "'"] : ["\"", "'"], 1)[0];
        string quoted = quote == "" ? value : quote + value.Replace(quote, quote + quote, StringComparison.Ordinal) + quote;
        string[] spaces = random.GetItems(Spaces, 4);
        key = random.GetItems([key, key.ToUpperInvariant(), key.ToLowerInvariant()], 1)[0];
        return $"{spaces[0]}{key}{spaces[1]}={spaces[2]}{quoted}{spaces[3]}";
    }
}
