using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>The batches that a leader proposes in one step and writes with one disk write. The object is reused.</summary>
internal sealed class Proposal
{
    public List<ProposedEntry> Entries { get; } = [];

    public long Bytes { get; private set; }

    public KafkaOffset NextOffset { get; private set; }

    /// <summary>When the leader took these batches, as a timestamp of the clock.</summary>
    public long TakenAt { get; private set; }

    public void Begin(KafkaOffset nextOffset, long takenAt)
    {
        Clear();
        NextOffset = nextOffset;
        TakenAt = takenAt;
    }

    /// <summary>Takes over the reference to the batch.</summary>
    public void Add(in BufferSlice batch, KafkaOffset nextOffset)
    {
        Entries.Add(new ProposedEntry(EntryKind.Batch, nextOffset, batch));
        Bytes += batch.Length;
        NextOffset = nextOffset;
    }

    /// <summary>Releases the batches. The replica holds its own references to those that were appended.</summary>
    public void Release()
    {
        foreach (ProposedEntry entry in Entries) entry.Payload.Release();
        Clear();
    }

    private void Clear()
    {
        Entries.Clear();
        Bytes = 0;
    }
}
