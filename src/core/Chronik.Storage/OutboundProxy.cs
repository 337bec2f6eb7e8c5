using System.Net;

namespace Chronik.Storage;

/// <summary>
/// The system's proxy, except for loopback addresses. A proxy would send a request for localhost to the proxy's own machine, and could read
/// a password in that request.
/// </summary>
/// <remarks>Of the projects that the commands and the object stores share, only this one may use the operating system.</remarks>
internal sealed class OutboundProxy(Func<IWebProxy> system) : IWebProxy
{
    /// <summary>Every HTTP client of ours uses it.</summary>
    public static readonly OutboundProxy Default = new(() => HttpClient.DefaultProxy);

    public ICredentials? Credentials
    {
        get => system().Credentials;
        set => system().Credentials = value;
    }

    public Uri? GetProxy(Uri destination) => destination.IsLoopback ? null : system().GetProxy(destination);

    public bool IsBypassed(Uri host) => host.IsLoopback || system().IsBypassed(host);
}
