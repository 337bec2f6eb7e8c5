using System.Collections.Concurrent;

namespace Chronik.EndToEnd.Tests.Clusters.Work;

/// <summary>Violations of the rules, recorded where they are seen. Thread-safe.</summary>
internal sealed class Findings
{
    private const int Shown = 20;

    private readonly ConcurrentQueue<string> _all = new();

    public IEnumerable<string> All => _all;

    public History History { get; } = new();

    public void Add(string finding) => _all.Enqueue($"{DateTime.UtcNow:HH:mm:ss.ffffff} {finding}");

    public void AssertNone() =>
        Assert.True(_all.IsEmpty, $"{_all.Count} findings, the first are:\n{string.Join('\n', _all.Take(Shown))}");
}
