using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// An input of a partition's leader about one share group. Its callbacks run on the replica's thread, and must only hand the answer over.
/// </summary>
internal abstract record ShareInput(string GroupId)
{
    /// <summary>Answers when this replica does not lead, or does not know the group.</summary>
    public abstract void Refuse(KafkaError error);
}

/// <summary>A member that wants records. One member after the other reads the log itself, and then acquires what it has read.</summary>
internal interface IShareReader
{
    /// <summary>
    /// Called once for <see cref="AwaitShares"/>, and again later if there was nothing at first. After an offset, the reader must acquire
    /// records or withdraw: the group's other members wait for that.
    /// </summary>
    /// <param name="error">Any error ends the wait.</param>
    /// <param name="from">The first free record; null while there is none.</param>
    void Offer(KafkaError error, KafkaOffset? from);

    /// <summary>The offer of a group with order. A reader that brings no keys gets no new records.</summary>
    internal void Offer(WantedRecords wanted) => Offer(KafkaError.None, wanted.Ranges[0].First);
}

/// <summary>A reader asks for records. Answered through <see cref="IShareReader"/>.</summary>
internal sealed record AwaitShares(string GroupId, ShareTerms Terms, IShareReader Reader) : ShareInput(GroupId)
{
    public override void Refuse(KafkaError error) => Reader.Offer(error, null);
}

/// <summary>The reader stops waiting for records.</summary>
internal sealed record WithdrawReader(string GroupId, IShareReader Reader) : ShareInput(GroupId)
{
    public override void Refuse(KafkaError error)
    {
    }
}

/// <summary>Takes records for a member (<see cref="RecordLocks.Acquire"/>).</summary>
/// <param name="Answer">Gets the records; null if this replica may no longer lead.</param>
internal sealed record AcquireShares(
    string GroupId, IShareReader Reader, ShareMember Member, IReadOnlyList<FoundBatch> Found, int Most, bool IsExact,
    Action<IReadOnlyList<ShareRange>?> Answer) : ShareInput(GroupId)
{
    /// <summary>The group's settings. The offer may be from an earlier term, and a new leader must know whether to keep order.</summary>
    internal ShareTerms? Terms { get; init; }

    /// <summary>Carries the records to the member; null if the delivery counts at once.</summary>
    internal PendingResponse? Response { get; init; }

    public override void Refuse(KafkaError error) => Answer(null);
}

/// <summary>A member says what it did with records. Answered once that is committed.</summary>
internal sealed record AcknowledgeShares(
    string GroupId, ShareMember Member, IReadOnlyList<Acknowledgement> Acknowledgements, Action<KafkaError> Answer) : ShareInput(GroupId)
{
    /// <summary>The group's settings. A new leader may get answers before any reader has brought them.</summary>
    internal ShareTerms? Terms { get; init; }

    public override void Refuse(KafkaError error) => Answer(error);
}

/// <param name="Answer">Gets null if this replica does not lead, or does not know the group.</param>
internal sealed record CountShares(string GroupId, Action<ShareCounts?> Answer) : ShareInput(GroupId)
{
    public override void Refuse(KafkaError error) => Answer(null);
}

/// <summary>This node stops, and has closed a member's connection. The log must get its locks now.</summary>
internal sealed record KeepLocks(string GroupId) : ShareInput(GroupId)
{
    public override void Refuse(KafkaError error)
    {
    }
}

/// <summary>A member is gone: others may have its records.</summary>
internal sealed record ReleaseShares(string GroupId, ShareMember Member) : ShareInput(GroupId)
{
    public override void Refuse(KafkaError error)
    {
    }
}

/// <summary>A request of the group's coordinator. Answered once the change is committed.</summary>
/// <param name="Epoch">The coordinator's epoch.</param>
/// <param name="Start">Where the group begins; unknown for the end of the log.</param>
internal sealed record CoordinatorOrder(
    string GroupId, ShareOrderKind Kind, LeaderEpoch Epoch, KafkaOffset Start, Action<KafkaError> Answer) : ShareInput(GroupId)
{
    /// <summary>True if the group reads no partition yet. Only such a group is refused for lack of memory.</summary>
    internal bool IsNewGroup { get; init; }

    public override void Refuse(KafkaError error) => Answer(error);
}
