using System.Collections.Concurrent;
using Chronik.Model;

namespace Chronik.Broker.Fitness;

/// <summary>The latest report of each node, this one included. A node that is lost has none. Thread-safe.</summary>
internal sealed class FitnessTable
{
    private readonly ConcurrentDictionary<NodeId, FitnessReport> _reports = new();

    /// <summary>Raised on any thread when a node's reason changes, or when its stall begins or ends. Handlers must not block.</summary>
    public event Action<NodeId, FitnessReport>? Changed;

    public FitnessReport Of(NodeId node) => _reports.GetValueOrDefault(node, FitnessReport.Fit);

    public void Set(NodeId node, FitnessReport report)
    {
        FitnessReport before = Of(node);
        if (report == before) return; // Most pings repeat the report, and reading takes no lock.
        _reports[node] = report;
        if (report.Reason != before.Reason || report.IsStalled != before.IsStalled) Changed?.Invoke(node, report);
    }

    /// <summary>The node is lost. Its next process begins without the problems of this one.</summary>
    public void Forget(NodeId node) => _reports.TryRemove(node, out _);
}
