namespace Chronik.Http;

/// <summary>A row of the <see cref="RouteTable"/>.</summary>
/// <param name="Method">In capitals, or <see cref="AnyMethod"/>.</param>
/// <param name="Pattern">A route template of ASP.NET, such as /cluster/nodes/{node}/drain.</param>
/// <param name="ServeAsync">Runs after the checks. The values of the placeholders are in the request's RouteValues.</param>
internal sealed record HttpRoute(string Method, string Pattern, RouteAccess Access, RequestDelegate ServeAsync)
{
    public const string AnyMethod = "*";

    /// <summary>What a path must satisfy besides the pattern; null for nothing.</summary>
    public Func<PathString, bool>? Condition { get; init; }

    public RouteInput Input { get; init; } = RouteInput.None;

    /// <summary>True if the route may change something. It then honours a dry run, or refuses it.</summary>
    public bool IsChange { get; init; } = Method is not ("GET" or AnyMethod);

    /// <summary>What the route does, for docs/reference/http.md. The registry's routes have none, because they are Confluent's.</summary>
    public string? Summary { get; private init; }

    public HttpRoute Does(string summary) => this with { Summary = summary };
}
