using Microsoft.AspNetCore.Http.Features;

namespace Chronik.Http;

/// <summary>Answers all requests of an HTTP port: finds the route, has its access and its input checked, and serves it.</summary>
/// <remarks>
/// Each family gets its matcher at its first request. So a start builds none, and a health check does not wait for the routes of the API.
/// </remarks>
internal sealed class RouteTable
{
    private readonly HttpGuard _guard;
    private readonly Branch[] _branches;

    /// <param name="families">The first one that owns a path answers it.</param>
    /// <param name="notFound">The answer for a path that no family owns.</param>
    /// <param name="services">They include those of AddRoutingCore.</param>
    public RouteTable(HttpGuard guard, IEnumerable<RouteFamily> families, string notFound, IServiceProvider services)
    {
        _guard = guard;
        _branches = [.. families.Append(new OtherPaths(notFound)).Select(family => new Branch(family, services))];
    }

    /// <summary>The table that serves a request.</summary>
    public static RouteTable Of(HttpContext context) => context.Features.GetRequiredFeature<RouteTable>();

    /// <summary>An unexpected failure is answered with its cause, and thrown again, so that the web server logs it.</summary>
    public async Task RespondAsync(HttpContext context)
    {
        context.Features.Set(this);
        Branch branch = _branches.First(candidate => candidate.Family.Owns(context.Request.Path));
        try
        {
            await branch.Family.AroundChecksAsync(context, _ => RouteAsync(branch, context)).ConfigureAwait(false);
        }
        catch (Exception failure) when (CanAnswer(context) && failure is not BadHttpRequestException)
        {
            context.Response.ContentLength = null;
            context.Response.Headers.ContentEncoding = default;
            context.Response.Headers.Connection = "close"; // The web server closes it after an exception.
            await branch.Family.RefuseAsync(context, HttpRefusal.Failed(failure)).ConfigureAwait(false);
            await context.Response.CompleteAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>True if the caller may learn the cause. The route is set only after the checks of access.</summary>
    private static bool CanAnswer(HttpContext context) =>
        context.Features.Get<HttpRoute>() is not null && !context.Response.HasStarted && !context.RequestAborted.IsCancellationRequested;

    private static Task AnswerWithoutRouteAsync(RouteFamily family, HttpRoute[] ofOtherMethods, HttpContext context)
    {
        if (ofOtherMethods.Length == 0) return family.NotFoundAsync(context);
        string allowed = string.Join(", ", ofOtherMethods.Select(route => route.Method));
        context.Response.Headers.Allow = allowed;
        return family.MethodNotAllowedAsync(context, allowed);
    }

    private static async Task ServeAsync(RouteFamily family, HttpRoute route, HttpContext context)
    {
        context.Features.Set(route);
        HttpRefusal? refusal = await InputCheck.FindRefusalAsync(context, route).ConfigureAwait(false);
        await (refusal is null ? route.ServeAsync(context) : family.RefuseAsync(context, refusal)).ConfigureAwait(false);
    }

    private async Task RouteAsync(Branch branch, HttpContext context)
    {
        RouteFamily family = branch.Family;
        HttpRequest request = context.Request;
        RouteMatch match = await branch.Matcher.MatchAsync(family.Normalize(request.Path.Value ?? "")).ConfigureAwait(false);
        HttpRoute[] ofPath = [.. match.Routes.Where(candidate => candidate.Condition is null || candidate.Condition(request.Path))];
        HttpRoute? route = Array.Find(ofPath, candidate => candidate.Method == request.Method || candidate.Method == HttpRoute.AnyMethod);
        if (await _guard.FindRefusalAsync(context, route?.Access ?? family.AccessWithoutRoute).ConfigureAwait(false) is { } refusal)
        {
            await family.RefuseAsync(context, refusal).ConfigureAwait(false);
            return;
        }

        request.RouteValues = match.Values;
        RequestDelegate answer = _ => route is null ? AnswerWithoutRouteAsync(family, ofPath, context) : ServeAsync(family, route, context);
        await family.AfterChecksAsync(context, answer).ConfigureAwait(false);
    }

    private sealed class Branch(RouteFamily family, IServiceProvider services)
    {
        private readonly Lazy<RouteMatcher> _matcher = new(() => new RouteMatcher([.. family.Routes], services));

        public RouteFamily Family => family;

        public RouteMatcher Matcher => _matcher.Value;
    }

    private sealed class OtherPaths(string notFound) : RouteFamily
    {
        public override IEnumerable<HttpRoute> Routes => [];

        public override RouteAccess AccessWithoutRoute => new(HttpAudience.Operators, CrossSiteCheck.None);

        public override bool Owns(PathString path) => true;

        public override Task NotFoundAsync(HttpContext context) => PlainText.WriteAsync(context, StatusCodes.Status404NotFound, notFound);
    }
}
