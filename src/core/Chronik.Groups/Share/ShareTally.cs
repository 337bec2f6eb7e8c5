using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>A leader's counts of a share group's records. It travels between nodes as JSON, so the names must stay.</summary>
/// <param name="LastDropMs">In milliseconds since 1970.</param>
internal sealed record ShareTally(long Running, long Retrying, long AwaitingLetter, long Dropped, long LastDropMs)
{
    /// <summary>Null unless the group has order, and records wait behind one.</summary>
    public BlockingTally? Blocking { get; init; }

    public void CopyTo(DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition result)
    {
        result.Running = Running;
        result.Retrying = Retrying;
        result.AwaitingLetter = AwaitingLetter;
        result.Dropped = Dropped;
        result.LastDropMs = LastDropMs;
        if (Blocking is not null) (result.BlockingOffset, result.BlockingCount, result.BlockedRecords) = Blocking;
    }
}

/// <summary>The record that holds up most. Its key stays on the leader: who may read the topic can fetch it.</summary>
internal sealed record BlockingTally(long Offset, int Deliveries, long Waiting);
