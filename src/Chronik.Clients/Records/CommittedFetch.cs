using Chronik.Protocol.Messages;

namespace Chronik.Clients;

/// <summary>Creates fetch requests for committed records. The leader waits up to 0.5 s if there are none.</summary>
internal static class CommittedFetch
{
    private const int MaxWaitMs = 500;
    private const sbyte ReadCommitted = 1;

    /// <param name="positions">The next offset to read, by partition.</param>
    /// <param name="partitionBytes">The most bytes to return for one partition.</param>
    /// <param name="bytes">The most bytes to return for all partitions.</param>
    public static FetchRequest From(string topic, IEnumerable<KeyValuePair<int, long>> positions, int partitionBytes, int bytes) => new()
    {
        MaxWaitMs = MaxWaitMs,
        MinBytes = 1,
        MaxBytes = bytes,
        IsolationLevel = ReadCommitted,
        Topics =
        [
            new()
            {
                Topic = topic,
                Partitions = [.. positions.Select(position => new FetchRequest.FetchPartition
                {
                    Partition = position.Key,
                    FetchOffset = position.Value,
                    PartitionMaxBytes = partitionBytes,
                })],
            },
        ],
    };
}
