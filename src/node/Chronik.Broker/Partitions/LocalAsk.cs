namespace Chronik.Broker.Partitions;

internal static class LocalAsk
{
    /// <summary>Limits how long one actor waits for another on the same node. A healthy disk is far faster.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
}
