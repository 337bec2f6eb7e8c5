using Chronik.Gateway.Access;
using Chronik.Security;
using Chronik.Server.Api;
using Chronik.Server.Cluster;

namespace Chronik.Server.Hosting;

/// <summary>Tells the audit log who has sent a command about the cluster or its nodes, with and without rights.</summary>
internal sealed class HttpCommandLog(AuditLog audit)
{
    private const string Nodes = $"{ApiEndpoints.Version}nodes";

    /// <summary>Call it after each request. One that was refused has changed nothing; one that timed out may have.</summary>
    public void Note(HttpContext context)
    {
        (HttpRequest request, int status) = (context.Request, context.Response.StatusCode);
        bool isAboutCluster = request.Path.StartsWithSegments(ClusterEndpoints.Prefix, StringComparison.Ordinal)
            || request.Path.StartsWithSegments(Nodes, StringComparison.Ordinal);
        bool isRefused = status is >= StatusCodes.Status400BadRequest and < StatusCodes.Status500InternalServerError;
        if (!isAboutCluster || isRefused || HttpLogins.Reads(request)) return;
        Client sender = HttpCaller.Of(context).Client with { Host = HttpLogins.HostOf(context) };
        audit.Changed(sender, $"sent the command {request.Method} {request.Path}{request.QueryString}: status {status}");
    }
}
