using System.Collections;
using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Shows a log's first unapplied entries without copying them. Valid until the log changes.</summary>
internal sealed class UnappliedEntries(RaftLog log, LogIndex through) : IReadOnlyList<LogEntry>
{
    private readonly LogIndex _first = log.Applied.Next;

    public int Count { get; } = (int)Math.Max(0, through - log.Applied);

    public LogEntry this[int at] => log.Unapplied(_first + at);

    public IEnumerator<LogEntry> GetEnumerator()
    {
        for (int at = 0; at < Count; at++) yield return this[at];
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
