using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;

namespace Chronik.Simulation;

/// <summary>
/// A Raft message on its way. It holds no buffer of its sender, and lends the receiver its buffers only for the call. So a replica that
/// uses a buffer without retaining it fails.
/// </summary>
internal sealed class SentMessage(RaftMessage message)
{
    private readonly RaftMessage _message = message;
    private readonly byte[][] _payloads = message.Entries is { } entries ? [.. entries.Select(entry => entry.Payload.Span.ToArray())] : [];

    public void Deliver(BufferPool buffers, Replica replica)
    {
        LogEntry[]? entries = _message.Entries?
            .Select((entry, i) => entry with { Payload = _payloads[i].Length > 0 ? buffers.Copy(_payloads[i]) : default }).ToArray();
        try
        {
            replica.Receive(_message with { Entries = entries });
        }
        finally
        {
            foreach (LogEntry entry in entries ?? []) entry.Payload.Release();
        }
    }
}
