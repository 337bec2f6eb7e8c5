using Akka.Actor;
using Chronik.Broker.Transport;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>A link from one node to another, which a test can cut, delay or damage.</summary>
internal sealed class TestLink(Func<PeerHub?> receiver) : ICanTell
{
    private readonly Lock _lock = new();
    private readonly Queue<PeerFrame> _held = new();
    private bool _holds;
    private bool _isClosed;

    public volatile bool IsCut;

    /// <summary>Changes the bytes of a frame.</summary>
    public Action<byte[]>? Damage { get; set; }

    public int Frames { get; private set; }

    public void Tell(object message, IActorRef sender)
    {
        PeerFrame frame = new(Transport.Frames.BytesOf(message));
        if (IsCut) return;
        Damage?.Invoke(frame.Bytes);
        lock (_lock)
        {
            if (_isClosed) return;
            Frames++;
            _held.Enqueue(frame);
            if (!_holds) Deliver();
        }
    }

    /// <summary>Keeps all frames from now on.</summary>
    public void Hold()
    {
        lock (_lock) _holds = true;
    }

    /// <summary>Releases the kept frames in order.</summary>
    public void LetGo()
    {
        lock (_lock)
        {
            _holds = false;
            Deliver();
        }
    }

    /// <summary>Cuts the link. Completes when all earlier frames are processed.</summary>
    public Task CloseAsync()
    {
        lock (_lock)
        {
            _isClosed = true;
            _held.Clear();
            return _tail;
        }
    }

    private void Deliver()
    {
        while (_held.TryDequeue(out PeerFrame? frame))
        {
            // On another thread, like a socket, so that a send never calls itself through the other node.
            PeerHub? hub = receiver();
            if (hub is not null) _ = _tail = _tail.ContinueWith(_ => hub.Receive(frame), TaskScheduler.Default);
        }
    }

    private Task _tail = Task.CompletedTask;
}
