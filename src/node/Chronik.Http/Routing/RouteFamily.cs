namespace Chronik.Http;

/// <summary>The routes below one prefix, with the headers and the form of errors that they share.</summary>
internal abstract class RouteFamily
{
    /// <summary>Read once, at the family's first request.</summary>
    public abstract IEnumerable<HttpRoute> Routes { get; }

    /// <summary>Who may learn that a path (404) or a method (405) has no route.</summary>
    public abstract RouteAccess AccessWithoutRoute { get; }

    /// <summary>True if a path belongs to this family, whether or not it has a route.</summary>
    public abstract bool Owns(PathString path);

    /// <summary>The form of a path that is compared with the patterns. By default, case and every slash count.</summary>
    public virtual string Normalize(string path) => path;

    /// <summary>Runs around the checks and the answer, so it also sees refused requests.</summary>
    public virtual Task AroundChecksAsync(HttpContext context, RequestDelegate next) => next(context);

    /// <summary>Runs around the answer to a request that has passed the checks. The answer may be 404 or 405.</summary>
    public virtual Task AfterChecksAsync(HttpContext context, RequestDelegate next) => next(context);

    public virtual Task RefuseAsync(HttpContext context, HttpRefusal refusal) =>
        PlainText.WriteAsync(context, refusal.Status, refusal.Reason);

    public virtual Task NotFoundAsync(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status404NotFound;
        return Task.CompletedTask;
    }

    /// <param name="allowed">The methods that the path has routes for, as in the header Allow.</param>
    public virtual Task MethodNotAllowedAsync(HttpContext context, string allowed) =>
        RefuseAsync(context, new HttpRefusal(StatusCodes.Status405MethodNotAllowed, $"{context.Request.Path} takes {allowed}"));
}
