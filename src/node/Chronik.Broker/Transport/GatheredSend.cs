using System.Net.Sockets;
using System.Threading.Tasks.Sources;

namespace Chronik.Broker.Transport;

/// <summary>Sends several buffers to a socket, one send at a time.</summary>
/// <remarks>
/// The socket's own method looks up source lines for the exception of a failed send. The first lookup takes 40 ms, just when a node has
/// died and the others must elect leaders.
/// </remarks>
internal sealed class GatheredSend() : SocketAsyncEventArgs(unsafeSuppressExecutionContextFlow: true), IValueTaskSource
{
    private ManualResetValueTaskSourceCore<bool> _done;

    /// <exception cref="SocketException">The connection is broken.</exception>
    public async ValueTask SendAsync(Socket socket, IList<ArraySegment<byte>> parts)
    {
        _done.Reset();
        BufferList = parts;
        if (socket.SendAsync(this)) await new ValueTask(this, _done.Version).ConfigureAwait(false);
        BufferList = null;
        if (SocketError != SocketError.Success) throw new SocketException((int)SocketError);
    }

    void IValueTaskSource.GetResult(short token) => _done.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _done.GetStatus(token);

    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _done.OnCompleted(continuation, state, token, flags);

    protected override void OnCompleted(SocketAsyncEventArgs e) => _done.SetResult(true);
}
