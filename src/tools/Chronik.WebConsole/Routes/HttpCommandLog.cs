using Chronik.Gateway.Access;
using Chronik.Http;

namespace Chronik.WebConsole;

/// <summary>Tells the audit log who has sent a command about the cluster or its nodes, with and without ACLs.</summary>
internal sealed class HttpCommandLog(AuditLog audit)
{
    /// <summary>
    /// Call it after each request that may be such a command, also if the caller has not waited for the answer. One that was refused has
    /// changed nothing; one that timed out may have.
    /// </summary>
    public void AuditIfCommand(HttpContext context)
    {
        HttpRequest request = context.Request;
        int status = context.Response.StatusCode;
        bool isRefused = status is >= StatusCodes.Status400BadRequest and < StatusCodes.Status500InternalServerError;
        if (isRefused || HttpLogins.IsReadOnly(request)) return;
        Security.Client sender = HttpCaller.Of(context).Client with { Host = HttpLogins.HostOf(context) };
        // A response has status 200 until a route chooses its answer.
        bool isUnanswered = status == StatusCodes.Status200OK && context.Response.ContentType is null;
        string result = isUnanswered ? "it ended without an answer" : $"status {status}";
        audit.Changed(sender, $"sent the command {request.Method} {request.Path}{request.QueryString}: {result}");
    }
}
