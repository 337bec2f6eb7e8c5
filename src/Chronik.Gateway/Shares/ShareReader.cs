using System.Threading.Channels;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Shares;

/// <summary>What a partition's leader says to a member that wants records (<see cref="IShareReader.Offer"/>).</summary>
/// <param name="Reader">Null when the time is up.</param>
internal readonly record struct ShareNews(ShareReader? Reader, KafkaError Error, KafkaOffset? From);

/// <summary>A member's request for records of one partition. Passes the leader's news on to the fetch.</summary>
internal sealed class ShareReader(PartitionId at, Partition partition, ShareSession session, ChannelWriter<ShareNews> news)
    : IShareReader, IFetchWaiter
{
    public PartitionId At => at;

    public Partition Partition => partition;

    /// <summary>True until the leader has answered the fetch's first question.</summary>
    public bool IsNew { get; set; }

    /// <summary>True while this reader waits for new records, and has not asked the leader.</summary>
    public bool Watches { get; private set; }

    /// <summary>True while the leader may have an offer for this reader.</summary>
    public bool Waits { get; private set; }

    public void Offer(KafkaError error, KafkaOffset? from) => news.TryWrite(new ShareNews(this, error, from));

    public void Wake() => Offer(KafkaError.None, null);

    /// <summary>Waits for records behind an offset, as a consumer's fetch does. That costs the replica nothing.</summary>
    public void Watch(KafkaOffset end)
    {
        Watches = true;
        partition.Waiters.Add(this, end);
    }

    public void Ask(ShareTerms terms)
    {
        (Watches, Waits) = (false, true);
        partition.Share(new AwaitShares(session.GroupId, terms, this));
    }

    public void Withdraw()
    {
        if (Waits) partition.Share(new WithdrawReader(session.GroupId, this));
        if (Watches) partition.Waiters.Remove(this);
        (Watches, Waits) = (false, false);
    }

    /// <summary>Takes records that this reader has found.</summary>
    /// <returns>Those that the member has now; null if another node may lead the partition.</returns>
    public async Task<IReadOnlyList<ShareRange>?> AcquireAsync(IReadOnlyList<FoundBatch> found, int most, bool isExact)
    {
        Waits = false;
        TaskCompletionSource<IReadOnlyList<ShareRange>?> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        partition.Share(new AcquireShares(session.GroupId, this, session.Member, found, most, isExact, answer.SetResult));
        IReadOnlyList<ShareRange>? taken = await answer.Task.ConfigureAwait(false);
        if (taken is { Count: > 0 }) session.Holds(partition);
        return taken;
    }
}
