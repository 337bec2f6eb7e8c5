using System.Net;
using System.Net.Sockets;

namespace Chronik.Http;

/// <summary>
/// The host names under which the HTTP port answers. A web page can make its own host name point at this node (DNS rebinding). The browser
/// then treats the page and this node as one site, and only the host name in the request shows the difference.
/// </summary>
/// <param name="configured">The names in the node's configuration.</param>
/// <param name="warn">Gets a line for the first request that is refused.</param>
internal sealed class HostNames(IEnumerable<string> configured, Action<string> warn)
{
    private readonly HashSet<string> _names = new(configured, StringComparer.OrdinalIgnoreCase) { "localhost", Environment.MachineName };
    private readonly Lazy<Task<string?>> _fullName = new(FindFullNameAsync);
    private bool _hasLogged;

    /// <summary>
    /// True for an IP address or a known name of this node. Requests for records, and a browser's changes, need such a host.
    /// </summary>
    public bool IsKnownHost(string host) => IPAddress.TryParse(host, out _) || _names.Contains(host.TrimEnd('.'));

    /// <summary>The refusal of a host name.</summary>
    public static string UnknownHostMessage(string host) =>
        $"{host} is not known as a name of this node: use its IP address, or add the name to chronik.http-hosts";

    /// <summary>Why a request is not answered; null when it is.</summary>
    /// <remarks>
    /// A name without a dot is accepted: it comes from the local network's DNS, so it cannot belong to a foreign page. A request without a
    /// host name is accepted too: old health probes may omit the name, but browsers never do.
    /// </remarks>
    public async ValueTask<string?> FindRefusalAsync(HttpRequest request)
    {
        string host = request.Host.Host;
        if (IsKnownHost(host) || !host.Contains('.', StringComparison.Ordinal)) return null;
        if (host.TrimEnd('.').Equals(await _fullName.Value.ConfigureAwait(false), StringComparison.OrdinalIgnoreCase)) return null;
        string refusal = UnknownHostMessage(host);
        if (!Interlocked.Exchange(ref _hasLogged, true))
        {
            string client = $"{request.HttpContext.Connection.RemoteIpAddress}";
            warn($"refusing an HTTP request of {client}: {refusal}; logged once");
        }

        return refusal;
    }

    /// <summary>Why a request that changes something seems to come from another site; null if it is allowed.</summary>
    /// <remarks>
    /// Browsers name the site that such a request comes from, and the host name by which they found this node.
    /// </remarks>
    public string? CrossSiteReason(HttpRequest request)
    {
        if (HasSiteHeader(request) && !IsKnownHost(request.Host.Host))
        {
            return $"a browser asked for {request.Host.Host}, which is not known as a name of this node: "
                + "use its IP address, or add the name to chronik.http-hosts";
        }

        if (request.Headers.Origin.Count > 0 && !IsSameOrigin(request))
        {
            return $"asked by a page of {request.Headers.Origin}, which is not {request.Host}";
        }

        string site = request.Headers["Sec-Fetch-Site"].ToString();
        if (site is not ("" or "same-origin" or "none"))
        {
            return $"asked by a page of another site ({site})";
        }

        return null;
    }

    /// <summary>Also checks the user agent, because without TLS a browser's GET may have neither Origin nor Sec-Fetch-Site.</summary>
    public static bool IsBrowser(HttpRequest request) =>
        HasSiteHeader(request) || request.Headers.UserAgent.ToString().StartsWith("Mozilla/", StringComparison.Ordinal);

    private static bool IsSameOrigin(HttpRequest request) =>
        Uri.TryCreate(request.Headers.Origin, UriKind.Absolute, out Uri? origin) && origin.Authority == request.Host.Value;

    private static bool HasSiteHeader(HttpRequest request) =>
        request.Headers.Origin.Count > 0 || request.Headers.ContainsKey("Sec-Fetch-Site");

    /// <summary>The machine's name with its domain, which takes a look-up; null when there is none.</summary>
    private static async Task<string?> FindFullNameAsync()
    {
        try
        {
            return (await Dns.GetHostEntryAsync(Environment.MachineName).ConfigureAwait(false)).HostName.TrimEnd('.');
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
