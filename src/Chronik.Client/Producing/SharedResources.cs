namespace Chronik.Client;

/// <summary>What the writers of all topics share in one application.</summary>
/// <param name="answerTimeout">A broker that is silent for this time counts as lost.</param>
/// <param name="maxBytes">The option MaxBufferedBytes.</param>
internal sealed class SharedResources(IDialer dialer, TimeSpan answerTimeout, long? maxBytes) : IDisposable
{
    public SharedConnections Connections { get; } = new(dialer, answerTimeout);

    public SendBuffer Buffer { get; } = new(maxBytes ?? SendBuffer.DefaultLimit);

    public LeftFences Fences { get; } = new();

    public void Dispose() => Connections.Dispose();
}
