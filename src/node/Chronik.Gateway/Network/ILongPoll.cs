namespace Chronik.Gateway.Network;

/// <summary>A request that waits for new records for as long as its client wants.</summary>
internal interface ILongPoll
{
    /// <summary>Answers early, because other requests need its memory. On the connection's thread.</summary>
    void StopPolling();
}
