using System.Net.Http.Headers;
using System.Text;
using Chronik.Storage;

namespace Chronik.Cli;

/// <summary>Makes HTTP clients with the login and TLS of the Kafka client.</summary>
internal static class HttpClients
{
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The client has no time limit: each request brings its own.</summary>
    /// <param name="option">The option that names the address.</param>
    /// <param name="address">HOST:PORT, or a URL.</param>
    /// <exception cref="CommandException">The address is wrong, or not safe for the password.</exception>
    public static HttpClient Open(string option, string address, ClientSecurity? security)
    {
        string scheme = security?.HasTls == true ? "https" : "http";
        string url = address.Contains("://", StringComparison.Ordinal) ? address : $"{scheme}://{address}";
        if (!Uri.TryCreate(url, UriKind.Absolute, out Uri? uri) || uri.Scheme is not ("http" or "https"))
            throw CommandException.Usage($"{option} {address}: must be HOST:PORT");
        if (security?.Login is not null && uri.Scheme != Uri.UriSchemeHttps && !uri.IsLoopback)
            throw CommandException.Usage($"{url}: the password could be read on its way; use https://");

        SocketsHttpHandler handler = new() { ConnectTimeout = ConnectTimeout, AllowAutoRedirect = false, Proxy = OutboundProxy.Default };
        if (security?.HasTls == true) handler.SslOptions = security.TlsFor(uri.Host);
        HttpClient http = new(handler) { BaseAddress = uri, Timeout = Timeout.InfiniteTimeSpan };
        if (security?.Login is not { } login) return http;
        string token = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{login.User}:{login.Password}"));
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", token);
        return http;
    }
}
