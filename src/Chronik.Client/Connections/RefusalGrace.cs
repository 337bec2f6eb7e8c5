namespace Chronik.Client;

/// <summary>
/// Decides whether a refused login or certificate is final. During a rotation, broker and application disagree for a while. So a client
/// that has connected before keeps trying. One that never has is probably set up wrongly, and fails at once. Thread-safe.
/// </summary>
internal sealed class RefusalGrace(TimeProvider time)
{
    /// <summary>Kubernetes may need two minutes to update a mounted secret.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private bool _hasConnected;
    private long? _firstRefusal;

    public void OnConnected()
    {
        lock (_lock) (_hasConnected, _firstRefusal) = (true, null);
    }

    /// <summary>Call this after a refusal. Returns false if it is final.</summary>
    public bool AllowsRetry()
    {
        lock (_lock) return _hasConnected && time.GetElapsedTime(_firstRefusal ??= time.GetTimestamp()) < Period;
    }
}
