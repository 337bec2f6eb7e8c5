using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;

namespace Chronik.Http;

/// <summary>The routes of one path, one for each method, and the values of their placeholders.</summary>
internal sealed record RouteMatch(IReadOnlyList<HttpRoute> Routes, RouteValueDictionary Values);

/// <summary>Finds the routes of a path with ASP.NET's endpoint routing. Thread-safe.</summary>
/// <remarks>
/// Our routes differ from ASP.NET's in three ways. Case counts, so a proxy that guards a path cannot be passed with another spelling. An
/// empty segment is a value, because the id of a group may be empty. And the <see cref="RouteTable"/> compares the methods, because 405
/// must not come before the checks.
/// </remarks>
internal sealed class RouteMatcher
{
    /// <summary>Stands for an empty segment. The web server refuses paths with this character.</summary>
    private const string EmptySegment = "\0";

    private static readonly Lock Building = new(); // UseEndpoints changes a list that all matchers of an application share.

    private readonly ILookup<string, HttpRoute> _withoutPlaceholders;
    private readonly Lazy<RequestDelegate> _selectEndpoint;

    /// <param name="services">They include those of AddRoutingCore.</param>
    public RouteMatcher(IReadOnlyList<HttpRoute> routes, IServiceProvider services)
    {
        _withoutPlaceholders = routes.Where(route => !route.Pattern.Contains('{', StringComparison.Ordinal))
            .ToLookup(route => route.Pattern);
        _selectEndpoint = new(() => BuildPipeline(routes, services));
    }

    /// <summary>The match has no routes if no pattern fits.</summary>
    public async ValueTask<RouteMatch> MatchAsync(string path)
    {
        // Health checks and the console's first view arrive while the node starts. They need not wait for ASP.NET to build its matcher.
        if (_withoutPlaceholders.Contains(path)) return new RouteMatch([.. _withoutPlaceholders[path]], []);

        string[] segments = path is "" or "/" ? [] : path[1..].Split('/');
        DefaultHttpContext lookup = new();
        lookup.Request.Path = new PathString("/" + string.Join('/', segments.Select(segment => segment is "" ? EmptySegment : segment)));
        await _selectEndpoint.Value(lookup).ConfigureAwait(false);
        if (lookup.GetEndpoint() is not RouteEndpoint found || !HasSameCase(found.RoutePattern, segments)) return new RouteMatch([], []);

        RouteValueDictionary values = [];
        foreach ((string name, object? value) in lookup.Request.RouteValues)
            values[name] = (value as string)?.Replace(EmptySegment, "", StringComparison.Ordinal);
        return new RouteMatch(found.Metadata.GetOrderedMetadata<HttpRoute>(), values);
    }

    private static RequestDelegate BuildPipeline(IEnumerable<HttpRoute> routes, IServiceProvider services)
    {
        DefaultEndpointDataSource endpoints = new(routes.GroupBy(route => route.Pattern).Select(EndpointOf));
        ApplicationBuilder pipeline = new(services);
        lock (Building)
        {
            pipeline.UseRouting();
            pipeline.Run(_ => Task.CompletedTask); // Ends the pipeline here: the table serves the request, after the checks.
            pipeline.UseEndpoints(builder => builder.DataSources.Add(endpoints));
            return pipeline.Build();
        }
    }

    private static RouteEndpoint EndpointOf(IGrouping<string, HttpRoute> routes) => new(
        _ => Task.CompletedTask, RoutePatternFactory.Parse(routes.Key), order: 0, new EndpointMetadataCollection(routes), routes.Key);

    private static bool HasSameCase(RoutePattern pattern, string[] segments) => pattern.PathSegments.Zip(segments)
        .All(pair => pair.First.Parts is not [RoutePatternLiteralPart literal] || literal.Content == pair.Second);
}
