using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Gives records to a <see cref="DeliverySender"/>: a partition's schedule, or the dead records of one share group.</summary>
internal interface IDeliverySource
{
    long Waiting { get; }

    /// <summary>The topic that the settings name now; null for none.</summary>
    string? Topic { get; }

    /// <summary>True if the records are no longer wanted anywhere.</summary>
    bool IsGivenUp => false;

    /// <summary>True while the source does not know all cancellations yet.</summary>
    bool IsReading => false;

    /// <summary>Zero if records can be taken now; null if no time would change that.</summary>
    TimeSpan? DueIn();

    DeliveryTarget Find(string topic);

    /// <summary>Takes due records out of the source. The caller must propose the change.</summary>
    /// <param name="newBatch">Begins the batch for a target that takes records.</param>
    /// <returns>The change, or why there is none.</returns>
    (DeliveryChange? Change, string? Problem) Take(Func<DeliveryTarget, DeliveryBatch> newBatch);

    /// <summary>The open delivery without the records that were cancelled since; null if none is left.</summary>
    Delivery? Trim(Delivery open) => IsGivenUp ? null : open;

    /// <summary>Why the open delivery does not suit the target's present settings; null if it does.</summary>
    string? FindObstacle(TopicConfig target) => null;

    void DeliveryEnded()
    {
    }
}

/// <summary>The backlog of one <see cref="DeliverySender"/>.</summary>
/// <param name="GroupId">Empty for the schedule.</param>
/// <param name="Problem">Why nothing is delivered at the moment; null if all is well.</param>
/// <param name="Next">The schedule's next records, in the order of their delivery.</param>
internal sealed record SenderStatus(string GroupId, long Waiting, string? Problem, IReadOnlyList<WaitingRecord> Next);
