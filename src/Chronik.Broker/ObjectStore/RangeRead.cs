using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>The result of reading an object.</summary>
/// <param name="Content">The object's records; null when it could not be read.</param>
/// <param name="Trouble">The reason for a failure; null also when the records were deleted meanwhile.</param>
/// <param name="At">The time of the failure, as a timestamp.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RangeRead(RangeContent? Content, string? Trouble, long At)
{
    internal int Bytes => Content?.Batches.Length ?? 0;
}
