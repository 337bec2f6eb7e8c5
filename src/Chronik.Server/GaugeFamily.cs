using System.Buffers;
using System.Globalization;
using System.Text;

namespace Chronik.Server;

/// <summary>A gauge whose series come and go. It writes them in the text format of Prometheus.</summary>
/// <param name="Name">The name under which Prometheus scrapes the metric.</param>
internal sealed record GaugeFamily(string Name, string Unit, IReadOnlyList<string> Labels, string Help)
{
    /// <summary>The type in Prometheus: counter for values that only grow.</summary>
    public string Type { get; init; } = "gauge";

    /// <summary>Omits series without a value, and writes nothing if none is left.</summary>
    /// <param name="series">The labels are escaped already.</param>
    public void Write(IBufferWriter<byte> target, IEnumerable<(string Labels, long? Value)> series)
    {
        bool isFirst = true;
        foreach ((string labels, long? value) in series.Where(entry => entry.Value is not null))
        {
            if (isFirst) Encoding.UTF8.GetBytes($"# HELP {Name} {Help}\n# TYPE {Name} {Type}\n", target);
            isFirst = false;
            Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Name}{{{labels}}} {value}\n"), target);
        }
    }
}
