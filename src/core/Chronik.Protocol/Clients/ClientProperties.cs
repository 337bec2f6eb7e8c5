using System.Globalization;
using System.Text;

namespace Chronik.Protocol.Clients;

/// <summary>The settings of a Kafka client, as its property files have them. Keys that are not asked for have no effect.</summary>
internal sealed class ClientProperties
{
    private static readonly char[] Spaces = [' ', '\t', '\f'];

    private readonly Dictionary<string, string> _values = new(StringComparer.Ordinal);
    private readonly string _protocol;

    /// <summary>Reads Java's format: <c>key=value</c>, comments with #, backslashes at the end of lines that go on.</summary>
    /// <exception cref="FormatException">A character or an escape is wrong, or the protocol is unknown.</exception>
    public ClientProperties(string text)
    {
        foreach (string line in LinesOf(text))
        {
            int end = KeyLength(line);
            string rest = line[end..].TrimStart(Spaces);
            if (rest.StartsWith('=') || rest.StartsWith(':')) rest = rest[1..];
            if (line.Contains(TextInput.Undecodable, StringComparison.Ordinal))
                throw new FormatException($"{line[..end]} {TextInput.NotUtf8}");
            _values[Unescape(line[..end])] = Unescape(rest).Trim(); // Java keeps spaces at the end, and Kafka removes them.
        }

        string protocol = _values.GetValueOrDefault("security.protocol", "PLAINTEXT");
        _protocol = protocol.ToUpperInvariant();
        if (_protocol is not ("PLAINTEXT" or "SSL" or "SASL_PLAINTEXT" or "SASL_SSL"))
            throw new FormatException($"security.protocol={protocol}: must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
    }

    /// <summary>Whether connections are encrypted.</summary>
    public bool HasTls => _protocol is "SSL" or "SASL_SSL";

    /// <summary>Whether the client logs in.</summary>
    public bool HasLogin => _protocol is "SASL_PLAINTEXT" or "SASL_SSL";

    /// <summary>The login; null when there is none.</summary>
    /// <exception cref="FormatException">The user or the password is missing, or the mechanism is not served.</exception>
    public SaslCredentials? Login => HasLogin ? ReadLogin("sasl.mechanism") : null;

    /// <summary>All keys with their values.</summary>
    public IReadOnlyDictionary<string, string> Values => _values;

    /// <summary>The value of a key; null when it is missing or empty.</summary>
    public string? Find(string key) => _values.TryGetValue(key, out string? value) && value.Length > 0 ? value : null;

    /// <summary>Whether a key is there, but without a value.</summary>
    public bool IsEmpty(string key) => _values.GetValueOrDefault(key) is "";

    /// <summary>Takes a user and a password out of the value of <c>sasl.jaas.config</c>.</summary>
    /// <exception cref="FormatException">One is missing, or the mechanism is not known.</exception>
    public static SaslCredentials ReadLogin(string mechanism, string jaas)
    {
        if (mechanism is not (SaslClient.Sha256 or SaslClient.Sha512 or SaslClient.Plain))
            throw new FormatException($"sasl.mechanism must be {SaslClient.Sha512}, {SaslClient.Sha256} or {SaslClient.Plain}");
        Dictionary<string, string> options = JaasConfig.OptionsOf(jaas);
        if (!options.TryGetValue("username", out string? user) || !options.TryGetValue("password", out string? password))
            throw new FormatException("sasl.jaas.config needs username=\"...\" and password=\"...\"");
        bool isToken = string.Equals(options.GetValueOrDefault("tokenauth"), "true", StringComparison.OrdinalIgnoreCase);
        return new SaslCredentials(mechanism, user, password) { IsToken = isToken };
    }

    private SaslCredentials ReadLogin(string key) => ReadLogin(
        Find(key) ?? throw new FormatException($"{key} is missing"),
        Find("sasl.jaas.config") ?? throw new FormatException("sasl.jaas.config is missing, which has the user and the password"));

    /// <summary>A key ends at the first separator that no backslash escapes.</summary>
    private static int KeyLength(string line)
    {
        const string Separators = "=: \t\f";
        int end = 0;
        while (end < line.Length && !Separators.Contains(line[end], StringComparison.Ordinal))
            end += line[end] == '\\' ? 2 : 1;
        return Math.Min(end, line.Length);
    }

    private static IEnumerable<string> LinesOf(string text)
    {
        string logicalLine = "";
        foreach (string raw in text.Split(["\r\n", "\r", "\n"], StringSplitOptions.None))
        {
            string line = raw.TrimStart(Spaces);
            if (logicalLine.Length == 0 && (line.Length == 0 || line[0] is '#' or '!')) continue;
            logicalLine += line;
            int slashes = line.Length - line.TrimEnd('\\').Length;
            if (slashes % 2 == 1)
            {
                logicalLine = logicalLine[..^1];
                continue;
            }

            yield return logicalLine;
            logicalLine = "";
        }

        if (logicalLine.Length > 0) yield return logicalLine;
    }

    private static string Unescape(string text)
    {
        if (!text.Contains('\\', StringComparison.Ordinal)) return text;
        StringBuilder plain = new();
        for (int i = 0; i < text.Length; i++)
        {
            if (text[i] != '\\' || i + 1 == text.Length)
            {
                plain.Append(text[i]);
                continue;
            }

            char next = text[++i];
            if (next == 'u')
            {
                string digits = i + 4 < text.Length ? text.Substring(i + 1, 4) : "";
                if (!ushort.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort code))
                    throw new FormatException("\\u needs four hexadecimal digits");
                plain.Append((char)code);
                i += 4;
                continue;
            }

            plain.Append(next switch
            {
                't' => '\t',
                'n' => '\n',
                'r' => '\r',
                'f' => '\f',
                _ => next,
            });
        }

        return plain.ToString();
    }
}
