namespace Chronik.Replication;

/// <summary>
/// The response that carries acquired records to their member. A delivery counts only once it is sent. The connection sets the flag, and
/// the leader reads it when it takes the records back, so a fetch costs no further message.
/// </summary>
internal sealed class PendingResponse
{
    private volatile bool _isSent;

    public bool IsSent => _isSent;

    /// <summary>Changes as long as the member reads the response.</summary>
    public long Progress { get; set; }

    /// <summary>The last byte has left the broker's process.</summary>
    public void MarkSent() => _isSent = true;
}
