using System.Collections.Concurrent;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>librdkafka's debug log from shortly before the last commit, which is the part that explains a stall. Thread-safe.</summary>
internal sealed class CopierLog
{
    private const int LinesBeforeCommit = 2_000;

    private readonly ConcurrentQueue<string> _lines = new();

    public IEnumerable<string> Lines => _lines;

    public void Add(LogMessage line) => Add($"{line.Name} {line.Facility} {line.Message}");

    public void Add(string line) => _lines.Enqueue($"{DateTime.UtcNow:HH:mm:ss.fff} {line}");

    public void NoteCommit()
    {
        Add("the copier has committed");
        while (_lines.Count > LinesBeforeCommit) _lines.TryDequeue(out _);
    }
}
