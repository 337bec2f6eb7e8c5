using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>Finds the batches of a fetch that applications must not see: markers, and batches of aborted transactions.</summary>
internal sealed class AbortedTransactions(IEnumerable<FetchResponse.AbortedTransaction> aborted)
{
    private readonly Queue<FetchResponse.AbortedTransaction> _next = new(aborted.OrderBy(one => one.FirstOffset));

    private readonly HashSet<long> _producers = []; // Producers with an aborted transaction at this offset.

    /// <summary>Call this once for each batch, in the order of their offsets.</summary>
    public bool Hides(in RecordBatchView batch)
    {
        while (_next.TryPeek(out FetchResponse.AbortedTransaction? next) && next.FirstOffset <= batch.LastOffset.Value)
            _producers.Add(_next.Dequeue().ProducerId);
        if (!batch.IsControl) return batch.IsTransactional && _producers.Contains(batch.ProducerId);
        _producers.Remove(batch.ProducerId);
        return true;
    }
}
