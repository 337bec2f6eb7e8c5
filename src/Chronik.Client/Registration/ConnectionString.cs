using System.Data.Common;
using Chronik.Server.Configuration;

namespace Chronik.Client;

/// <summary>Reads <c>HOST:PORT,HOST:PORT;User=shop;Tls=true</c>. Values are quoted as in ADO.NET.</summary>
internal static class ConnectionString
{
    // The message quotes nothing, because the faulty part may belong to the password.
    private const string Malformed =
        "The connection string is not understood: write HOST:PORT;Key=Value;Key=Value, and put a value with a semicolon in quotes.";

    /// <exception cref="ChronikStartException">The text is not understood.</exception>
    public static ChronikClientOptions Read(string text, ChronikClientOptions options)
    {
        string first = text.Split(';')[0];
        if (!first.Contains('=', StringComparison.Ordinal)) text = $"{nameof(options.BootstrapServers)}={text}";
        DbConnectionStringBuilder pairs = Parse(text);

        // The parser drops a key without a value. An unset variable in "Tls=$TLS" must not turn TLS off.
        if (!pairs.ContainsKey(nameof(options.Tls)) && text.Split(';').Any(IsEmptyTls)) pairs[nameof(options.Tls)] = "";
        OptionTable table = OptionTable.Of(options);

        // The parser drops empty and repeated keys, so only the text tells what follows the password.
        int passwordAt = text.IndexOf(nameof(options.Password), StringComparison.OrdinalIgnoreCase);
        foreach (string key in pairs.Keys)
        {
            string value = (string)pairs[key];
            bool isPassword = key.Equals(nameof(options.Password), StringComparison.OrdinalIgnoreCase);
            bool lacksSemicolon = !isPassword && table.Keys.Any(other => value.Contains($"{other}=", StringComparison.OrdinalIgnoreCase));
            bool followsPassword = passwordAt >= 0 && text.LastIndexOf(key, StringComparison.OrdinalIgnoreCase) > passwordAt;
            bool mayBeSecret = !key.All(IsInKeys) || (followsPassword && table.KeyLike(key) is null);
            if (lacksSemicolon || mayBeSecret) throw new ChronikStartException(Malformed);
            table.Set(key, value, $"The connection string's {key}");
        }

        return options;
    }

    private static bool IsInKeys(char character) => char.IsAsciiLetter(character) || character is '.' or ' ';

    private static bool IsEmptyTls(string pair) =>
        pair.Split('=', StringSplitOptions.TrimEntries) is [var key, ""] && key.Equals("Tls", StringComparison.OrdinalIgnoreCase);

    private static DbConnectionStringBuilder Parse(string text)
    {
        try
        {
            return new() { ConnectionString = text };
        }
        catch (ArgumentException)
        {
            throw new ChronikStartException(Malformed);
        }
    }
}
