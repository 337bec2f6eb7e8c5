using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Queues;

internal enum ReaderState
{
    /// <summary>The leader does not know the reader. No fetch waits for the partition.</summary>
    Idle,

    /// <summary>The leader has not answered yet.</summary>
    Asking,

    /// <summary>The leader has no free record, and will offer the next one.</summary>
    Empty,

    /// <summary>A fetch has the leader's offer, and must acquire records or decline.</summary>
    Claimed,
}

/// <summary>Asks a partition's leader for records, for all fetches of one group. The lock of its dispatcher guards its state.</summary>
internal sealed class ShareReader(ShareDispatcher dispatcher, Partition partition, BatchCache batches)
{
    private Question? _question;

    public Partition Partition => partition;

    public BatchCache Batches => batches;

    public ReaderState State { get; set; }

    /// <summary>The fetch that gets the leader's first answer; null if it is for the fetches that wait.</summary>
    public WaitingFetch? Asker { get; set; }

    /// <summary>True if a fetch has looked at the partition since the last sweep.</summary>
    public bool IsUsed { get; set; }

    /// <summary>The settings that the leader has got.</summary>
    public ShareTerms Terms { get; private set; } = ShareTerms.Default;

    public long AskedAt { get; private set; }

    /// <summary>The high watermark at <see cref="AskedAt"/>.</summary>
    public KafkaOffset AskedEnd { get; private set; }

    /// <summary>False for a question that was withdrawn while its answer was on the way.</summary>
    public bool Awaits(IShareReader question) => question == _question && State != ReaderState.Claimed;

    public void Ask(ShareTerms terms, long now)
    {
        Withdraw();
        State = ReaderState.Asking;
        Terms = terms;
        AskedAt = now;
        AskedEnd = partition.PublishedView.HighWatermark;
        _question = new Question(dispatcher, this);
        partition.Share(new AwaitShares(dispatcher.GroupId, terms, _question));
    }

    public void Acquire(
        ShareMember member, PendingResponse response, IReadOnlyList<FoundBatch> found, int maxRecords, bool isExact,
        Action<IReadOnlyList<ShareRange>?> answer)
    {
        partition.Share(new AcquireShares(dispatcher.GroupId, _question!, member, found, maxRecords, isExact, answer)
        {
            Terms = Terms,
            Response = response,
        });
        Forget();
    }

    public void Withdraw()
    {
        if (_question is not null) partition.Share(new WithdrawReader(dispatcher.GroupId, _question));
        Forget();
    }

    /// <summary>The leader no longer has the question.</summary>
    public void Forget()
    {
        _question = null;
        State = ReaderState.Idle;
    }

    private sealed class Question(ShareDispatcher dispatcher, ShareReader reader) : IShareReader
    {
        public void Offer(KafkaError error, KafkaOffset? from) => dispatcher.OnAnswer(reader, this, error, from);

        void IShareReader.Offer(WantedRecords wanted) =>
            dispatcher.OnAnswer(reader, this, KafkaError.None, wanted.Ranges[0].First, wanted);
    }
}
