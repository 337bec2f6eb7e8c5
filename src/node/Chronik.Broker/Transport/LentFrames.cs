namespace Chronik.Broker.Transport;

/// <summary>The frames that a lane has given to Akka.Remote, until a connection claims them or they are revoked. Thread-safe.</summary>
internal sealed class LentFrames(TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Queue<(LentFrame Frame, long SentAt)> _frames = new();
    private bool _isClosed;

    public void Add(LentFrame frame)
    {
        lock (_lock)
        {
            while (_frames.TryPeek(out (LentFrame Frame, long) first) && first.Frame.IsClaimed) _frames.Dequeue();
            if (_isClosed) frame.Revoke();
            else _frames.Enqueue((frame, time.GetTimestamp()));
        }
    }

    public void RevokeOlderThan(TimeSpan age)
    {
        lock (_lock)
        {
            while (_frames.TryPeek(out (LentFrame, long SentAt) first) && time.GetElapsedTime(first.SentAt) > age)
                _frames.Dequeue().Frame.Revoke();
        }
    }

    /// <summary>Revokes all frames, also those that are added later.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            while (_frames.Count > 0) _frames.Dequeue().Frame.Revoke();
        }
    }
}
