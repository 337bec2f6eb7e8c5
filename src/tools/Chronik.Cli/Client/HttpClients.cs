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
        if (Model.AddressText.HasLogin(url)) throw CommandException.Usage($"{option} has a login in its address: write only HOST:PORT");
        if (!Uri.TryCreate(url, UriKind.Absolute, out Uri? uri) || uri.Scheme is not ("http" or "https"))
            throw CommandException.Usage($"{option} {address}: must be HOST:PORT");
        if (security?.HasLogin == true && uri.Scheme != Uri.UriSchemeHttps && !uri.IsLoopback)
        {
            string secret = security.Token is null ? "password" : "token";
            throw CommandException.Usage($"{url}: the {secret} could be read on its way; use https://");
        }

        SocketsHttpHandler handler = new() { ConnectTimeout = ConnectTimeout, AllowAutoRedirect = false, Proxy = OutboundProxy.Default };
        if (security?.HasTls == true) handler.SslOptions = security.TlsFor(uri.Host);
        HttpMessageHandler sender = security?.Token is { } file ? new BearerHandler(file, handler) : handler;
        HttpClient http = new(sender) { BaseAddress = uri, Timeout = Timeout.InfiniteTimeSpan };
        if (security?.Login is not { } login) return http;
        string token = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{login.User}:{login.Password}"));
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", token);
        return http;
    }

    private sealed class BearerHandler(TokenFile file, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", file.Read());
            return base.SendAsync(request, cancellationToken);
        }
    }
}
