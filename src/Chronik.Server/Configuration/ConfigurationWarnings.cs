namespace Chronik.Server.Configuration;

/// <summary>Collects what the start and --check say about a configuration that is accepted. The lines name keys, and no values.</summary>
internal sealed class ConfigurationWarnings
{
    private readonly List<string> _lines = [];
    private readonly List<(string Key, string Reason)> _ineffective = [];

    /// <summary>Keys that have no effect for the same reason share a line.</summary>
    public IReadOnlyList<string> Lines => [.. _lines.Distinct(), .. KeysByReason.Select(NoEffectLine)];

    private IEnumerable<IGrouping<string, string>> KeysByReason =>
        _ineffective.DistinctBy(entry => entry.Key).GroupBy(entry => entry.Reason, entry => entry.Key);

    public void Add(string line) => _lines.Add(line);

    /// <summary>Only the first reason for a key is shown.</summary>
    public void NoEffect(string key, string reason) => _ineffective.Add((key, reason));

    private static string NoEffectLine(IGrouping<string, string> keys)
    {
        string verb = keys.Count() == 1 ? "has" : "have";
        return $"{string.Join(", ", keys)} {verb} no effect: {keys.Key}";
    }
}
