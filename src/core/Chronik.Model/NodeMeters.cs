using System.Diagnostics.Metrics;

namespace Chronik.Model;

/// <summary>
/// Creates the meters of one node. A process may run several nodes, whose meters have the same names. An exporter for one node uses
/// <see cref="Owns"/> to find that node's instruments. Otherwise it would add up the values of all nodes.
/// </summary>
public sealed class NodeMeters
{
    /// <summary>The caller disposes the meter.</summary>
    public Meter Create(string name) => new(new MeterOptions(name) { Scope = this });

    public bool Owns(Instrument instrument) => ReferenceEquals(instrument.Meter.Scope, this);
}
