namespace Chronik.Http;

/// <summary>What a route reads besides its path. <see cref="InputCheck"/> compares each request with it.</summary>
internal sealed record RouteInput
{
    public static RouteInput None { get; } = new();

    /// <summary>Query parameters whose values the route checks itself.</summary>
    public IReadOnlyList<string> Parameters { get; init; } = [];

    /// <summary>Query parameters that are true or false. Only a route that honours a dry run lists dry-run.</summary>
    public IReadOnlyList<string> Flags { get; init; } = [];

    /// <summary>True to ignore all other input. Only for a route that changes nothing, and whose protocol others extend.</summary>
    public bool AllowsOthers { get; init; }

    public bool HasBody { get; init; }

    public IEnumerable<string> Names => Parameters.Concat(Flags);
}
