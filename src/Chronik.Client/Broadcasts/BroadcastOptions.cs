namespace Chronik.Client;

/// <summary>How an instance reads a broadcast.</summary>
public sealed class BroadcastOptions
{
    /// <summary>Skips the records that the topic has at the start, for notifications. A partition that comes later is read whole.</summary>
    public bool FromEnd { get; set; }
}
