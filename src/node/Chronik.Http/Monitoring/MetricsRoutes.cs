namespace Chronik.Http;

/// <summary>/metrics, in upper or lower case, for Prometheus.</summary>
internal sealed class MetricsRoutes(RequestDelegate scrape) : RouteFamily
{
    public const string Path = "/metrics";

    private static readonly RouteAccess Operators = new(HttpAudience.Operators, CrossSiteCheck.None);

    public override IEnumerable<HttpRoute> Routes =>
        [new HttpRoute(HttpRoute.AnyMethod, Path, Operators, scrape).Does("The metrics of this node, for Prometheus")];

    public override RouteAccess AccessWithoutRoute => Operators;

    public override bool Owns(PathString path) => path.Equals(Path, StringComparison.OrdinalIgnoreCase);

    public override string Normalize(string path) => Path;
}
