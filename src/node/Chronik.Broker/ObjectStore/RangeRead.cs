using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.ObjectStore;

/// <summary>The result of reading an object, or a part of it.</summary>
/// <param name="Content">The records; null when it could not be read.</param>
/// <param name="Trouble">The reason for a failure; null also when the records were deleted meanwhile.</param>
/// <param name="At">The time of the failure, as a timestamp.</param>
internal sealed record RangeRead(RangeContent? Content, string? Trouble, long At)
{
    /// <summary>For a part: the offset after its records.</summary>
    internal KafkaOffset Next { get; init; }

    internal int Bytes => Content?.Batches.Length ?? 0;
}
