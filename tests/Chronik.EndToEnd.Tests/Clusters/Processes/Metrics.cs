using System.Globalization;

namespace Chronik.EndToEnd.Tests.Clusters.Processes;

/// <summary>Reads a node's Prometheus metrics.</summary>
internal static class Metrics
{
    /// <summary>The sum of the series in which a label has this value.</summary>
    public static double? Value(string text, string name, string label, string value) =>
        Value(string.Join('\n', text.Split('\n').Where(line => line.Contains($"{label}=\"{value}\"", StringComparison.Ordinal))), name);

    public static double? Value(string text, string name)
    {
        double? sum = null;
        foreach (string line in text.Split('\n'))
        {
            if (!line.StartsWith(name, StringComparison.Ordinal) ||
                line.Length == name.Length || line[name.Length] is not (' ' or '{')) continue;
            string rest = line[(line.LastIndexOf('}') + 1)..];
            string value = rest.Split(' ', StringSplitOptions.RemoveEmptyEntries)[line.Contains('}', StringComparison.Ordinal) ? 0 : 1];
            sum = (sum ?? 0) + double.Parse(value, CultureInfo.InvariantCulture);
        }

        return sum;
    }
}
