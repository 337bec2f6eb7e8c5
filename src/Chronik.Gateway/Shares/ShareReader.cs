using System.Threading.Channels;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Shares;

/// <summary>A leader's offer: its first available record, if any, or an error (<see cref="IShareReader.Offer"/>).</summary>
/// <param name="Reader">Null when MaxWaitMs is over.</param>
internal readonly record struct ShareOffer(ShareReader? Reader, KafkaError Error, KafkaOffset? From);

/// <summary>The part of a share fetch for one partition. Passes the leader's offers on to the <see cref="ShareFetchOperation"/>.</summary>
internal sealed class ShareReader(PartitionId partitionId, Partition partition, ShareSession session, ChannelWriter<ShareOffer> offers)
    : IShareReader, IFetchWaiter
{
    public PartitionId PartitionId => partitionId;

    public Partition Partition => partition;

    /// <summary>True until the leader has answered this reader's first request.</summary>
    public bool AwaitsFirstOffer { get; set; }

    /// <summary>True while this reader waits for new records, and has not requested an offer.</summary>
    public bool IsWatchingLog { get; private set; }

    /// <summary>True while the leader may have an offer for this reader.</summary>
    public bool HasRequestedOffer { get; private set; }

    public void Offer(KafkaError error, KafkaOffset? from) => offers.TryWrite(new ShareOffer(this, error, from));

    public void Wake() => Offer(KafkaError.None, null);

    /// <summary>Waits for records from an offset on, as a consumer's fetch does. That costs the replica nothing.</summary>
    public void WatchLog(KafkaOffset end)
    {
        IsWatchingLog = true;
        partition.Waiters.Add(this, end);
    }

    public void RequestOffer(ShareTerms config)
    {
        IsWatchingLog = false;
        HasRequestedOffer = true;
        partition.Share(new AwaitShares(session.GroupId, config, this));
    }

    public void Withdraw()
    {
        if (HasRequestedOffer) partition.Share(new WithdrawReader(session.GroupId, this));
        if (IsWatchingLog) partition.Waiters.Remove(this);
        IsWatchingLog = false;
        HasRequestedOffer = false;
    }

    /// <summary>Acquires records that this reader has found: they are locked for the member.</summary>
    /// <returns>The acquired records; null if another node may lead the partition.</returns>
    public async Task<IReadOnlyList<ShareRange>?> AcquireAsync(IReadOnlyList<FoundBatch> found, int maxRecords, bool isRecordLimit)
    {
        HasRequestedOffer = false;
        TaskCompletionSource<IReadOnlyList<ShareRange>?> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        partition.Share(new AcquireShares(session.GroupId, this, session.Member, found, maxRecords, isRecordLimit, result.SetResult));
        IReadOnlyList<ShareRange>? acquired = await result.Task.ConfigureAwait(false);
        if (acquired is { Count: > 0 }) session.TrackAcquired(partition);
        return acquired;
    }
}
