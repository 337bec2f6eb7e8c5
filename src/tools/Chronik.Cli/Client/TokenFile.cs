using Chronik.Client;
using Chronik.Protocol.Clients;

namespace Chronik.Cli;

/// <summary>A file with an OAuth access token. It is read for each login, because another program renews it.</summary>
internal sealed class TokenFile
{
    public const string Option = "--token-file";

    /// <summary>Kafka's key for the source of tokens.</summary>
    private const string UrlKey = "sasl.oauthbearer.token.endpoint.url";

    private readonly string _path;

    /// <exception cref="CommandException">The file has no token.</exception>
    public TokenFile(string path)
    {
        _path = path;
        if (TryRead(out _) is { } problem) throw CommandException.Usage(problem);
    }

    /// <summary>The file that a Kafka client's settings name; null if they do not use OAUTHBEARER.</summary>
    /// <exception cref="FormatException">They get their tokens in another way.</exception>
    public static string? PathIn(ClientProperties properties)
    {
        if (!properties.HasLogin || properties.Find("sasl.mechanism") != SaslClient.Bearer) return null;
        return Uri.TryCreate(properties.Find(UrlKey), UriKind.Absolute, out Uri? url) && url.IsFile
            ? url.LocalPath
            : throw new FormatException($"{SaslClient.Bearer} needs {Option} FILE, or {UrlKey}=file:///PATH");
    }

    /// <exception cref="ClientException">The file has no token at the moment.</exception>
    public string Read() => TryRead(out string token) is { } problem ? throw new ClientException(problem) { IsTemporary = true } : token;

    /// <summary>Returns why there is no token, or null.</summary>
    private string? TryRead(out string token)
    {
        try
        {
            token = TextInput.Read(ReplaceableFile.Open(_path)).Trim();
            return SaslClient.WhyNoToken(token) is { } problem ? $"{Option} {_path}: {problem}" : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or FormatException)
        {
            token = "";
            return $"{Option} {_path}: {e.Message}";
        }
    }
}
