namespace Chronik.Http;

/// <summary>What a route reads besides its path. <see cref="InputCheck"/> compares each request with it.</summary>
internal sealed record RouteInput
{
    public static RouteInput None { get; } = new();

    /// <summary>Query parameters whose values the route checks itself.</summary>
    public IReadOnlyList<string> Parameters { get; init; } = [];

    /// <summary>Query parameters that are true or false. Only a route that honours a dry run lists <see cref="DryRun.Name"/>.</summary>
    public IReadOnlyList<string> Flags { get; init; } = [];

    /// <summary>True to refuse every other parameter. A released route that has ignored them only warns.</summary>
    public bool IsStrict { get; init; }

    /// <summary>Beginnings of names that are never ignored, because their sender expects a smaller or another change.</summary>
    public IReadOnlyList<string> Refused { get; init; } = [];

    public bool HasBody { get; init; }

    public IEnumerable<string> Names => Parameters.Concat(Flags);

    public bool Refuses(string name) => Refused.Any(start => name.StartsWith(start, StringComparison.OrdinalIgnoreCase));
}
