using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Returns the size, without compression, of the records that it has read.</summary>
/// <param name="isVisible">False for a marker, and for a batch of an aborted transaction.</param>
internal delegate long ScannedBatchReader(in RecordBatchView batch, bool isVisible);

/// <summary>
/// Reads a replica's own log for state that is derived from the records. A step ends after <see cref="ReplicaServices.ScanBytes"/>, so that
/// other inputs of the replica get their turn. A compressed batch counts with its expanded size.
/// </summary>
internal sealed class LogScanner(GroupContext group, StateMachine machine, ScannedBatchReader reader)
{
    private long _bytesLeft;

    /// <summary>The last stable offset. Later records may still be aborted.</summary>
    public KafkaOffset End => machine.Producers.Transactions.StableBelow(machine.Log.NextOffset);

    /// <summary>Reads the batch that holds an offset, and some of those after it.</summary>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    /// <exception cref="UnreadableRecordsException">The reader has failed.</exception>
    public void Step(KafkaOffset from, KafkaOffset? to = null)
    {
        _bytesLeft = group.Node.ScanBytes;
        machine.Log.WalkWhile(WantsMore, from, to ?? End, group.Node.ScanBytes, Read);
    }

    private bool WantsMore() => _bytesLeft > 0;

    private void Read(in RecordBatchView batch)
    {
        try
        {
            if (WantsMore()) _bytesLeft -= Math.Max(batch.Size, reader(batch, machine.Producers.Transactions.IsVisible(batch)));
        }
        catch (Exception failure) when (UnreadableRecordsException.IsCause(failure))
        {
            throw new UnreadableRecordsException(batch.BaseOffset, failure);
        }
    }
}
