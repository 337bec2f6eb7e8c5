using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>A leader's counts of a share group's records. It travels between nodes as JSON, so the names must stay.</summary>
/// <param name="LastDropMs">In milliseconds since 1970.</param>
internal sealed record ShareTally(long Running, long Retrying, long AwaitingLetter, long Dropped, long LastDropMs)
{
    public void CopyTo(DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition result)
    {
        result.Running = Running;
        result.Retrying = Retrying;
        result.AwaitingLetter = AwaitingLetter;
        result.Dropped = Dropped;
        result.LastDropMs = LastDropMs;
    }
}
