namespace Chronik.Replication;

/// <summary>Receives the answer to a linearizable read.</summary>
internal interface IReadSink
{
    /// <summary>Called at most once, and never if the node stops. Any thread may call, so this must only hand over.</summary>
    /// <param name="isCurrent">
    /// True if the view holds everything that was committed at the request. False if no leader confirmed that in time.
    /// </param>
    void Confirmed(bool isCurrent);
}
