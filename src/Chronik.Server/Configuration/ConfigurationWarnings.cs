namespace Chronik.Server.Configuration;

/// <summary>Collects what the start and --check say about a configuration that is accepted. The lines name keys, and no values.</summary>
internal sealed class ConfigurationWarnings
{
    private readonly List<string> _lines = [];
    private readonly List<(string Key, string Reason)> _ineffective = [];

    /// <summary>Keys that have no effect for the same reason share a line.</summary>
    public IReadOnlyList<string> Lines =>
    [
        .. _lines.Distinct(),
        .. _ineffective.DistinctBy(one => one.Key).GroupBy(one => one.Reason, one => one.Key)
            .Select(keys => $"{string.Join(", ", keys)} {(keys.Count() == 1 ? "has" : "have")} no effect: {keys.Key}"),
    ];

    public void Add(string line) => _lines.Add(line);

    /// <summary>Only the first reason for a key is shown.</summary>
    public void NoEffect(string key, string reason) => _ineffective.Add((key, reason));
}
