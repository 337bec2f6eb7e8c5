using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Queues;

/// <summary>A leader's first free record, or its error. Without an error, the receiver must acquire records or decline.</summary>
internal readonly record struct ShareOffer(ShareReader Reader, KafkaError Error, KafkaOffset From)
{
    /// <summary>Null for a group without order, whose fetch reads all batches from the first free record on.</summary>
    public WantedRecords? Wanted { get; init; }
}

/// <summary>One wait of a fetch for an offer. The wait ends only once, so a fetch that has left gets no offer.</summary>
internal sealed class WaitingFetch(ShareSession session)
{
    private readonly TaskCompletionSource<ShareOffer?> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Null if the wait has ended without an offer.</summary>
    public Task<ShareOffer?> Result => _result.Task;

    /// <summary>Its place among the fetches that wait.</summary>
    public LinkedListNode<WaitingFetch>? Place { get; set; }

    /// <summary>For a fetch that must not wait for new records: the partitions that may still have free ones.</summary>
    public HashSet<ShareReader>? Undecided { get; set; }

    /// <summary>A session does not change while its fetch runs, so any thread may ask.</summary>
    public bool Wants(ShareReader reader) => !Result.IsCompleted && session.Contains(reader.Partition.Id);

    public bool TryGive(ShareOffer offer) => _result.TrySetResult(offer);

    public void End() => _result.TrySetResult(null);
}
