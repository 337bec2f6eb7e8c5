namespace Chronik.Storage;

/// <summary>Where the batches of one <see cref="WalWrite"/> lie in a segment, one after the other.</summary>
/// <remarks>Holds a reference to the segment until that write completes.</remarks>
internal sealed class Placement
{
    internal Placement(Segment segment, long from, long to)
    {
        Segment = segment;
        From = from;
        To = to;
    }

    internal Segment Segment { get; }

    internal long From { get; }

    internal long To { get; }

    internal long Bytes => To - From;
}
