using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Registry;
using Chronik.WebConsole;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chronik.Server.Tests;

/// <summary>The tables of routes, without a node.</summary>
internal static class AllRoutes
{
    private static readonly AuditLog Audit = new(NullLogger.Instance, TimeProvider.System);

    public static HttpRoute[] OfHttpPort { get; } =
    [
        .. new HealthRoutes(() => null, () => Task.FromResult<string?>(null), () => null, "").Routes,
        .. new MetricsRoutes(_ => Task.CompletedTask).Routes,
        .. NodeConsole.Routes(() => null, Audit).SelectMany(family => family.Routes),
    ];

    public static HttpRoute[] OfRegistry { get; } = [.. new RegistryRoutes(() => null, () => null, () => "", Audit).Routes];
}
