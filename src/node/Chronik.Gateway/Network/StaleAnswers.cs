namespace Chronik.Gateway.Network;

/// <summary>
/// Makes one connection's client ask another broker while this node's knowledge is stale. Clients ask for leaders on a connection that is
/// already open, even after errors on it. So only closing it helps. For one request at a time.
/// </summary>
internal sealed class StaleAnswers(KafkaConnection connection)
{
    private static readonly TimeSpan ShortestNeededConnection = TimeSpan.FromSeconds(10);

    private readonly long _openedAt = connection.Services.Time.GetTimestamp();
    private bool _needsThisNode;

    /// <summary>Call with each answer that says who leads or coordinates. If it may be stale, the connection closes after it.</summary>
    /// <param name="namesThisNode">True if the answer sends the client to this node, as for a topic with one replica.</param>
    public void OnAnswer(bool namesThisNode)
    {
        if (!connection.Services.Node.IsStale) return;
        if (connection.Socket is null && connection.Tls is null) return; // In this process. Such a client has no other broker to ask.
        _needsThisNode |= namesThisNode;

        // A client that needs this node connects again at once, and waits longer after each short connection.
        if (_needsThisNode && connection.Services.Time.GetElapsedTime(_openedAt) < ShortestNeededConnection) return;
        connection.CloseAfterAnswers();
    }
}
