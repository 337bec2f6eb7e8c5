using System.IO.Pipelines;

namespace Chronik.Gateway.Network;

/// <summary>Sends through the transport's output pipe: the way for transports without a socket, such as TLS and in-memory ones.</summary>
/// <remarks>
/// Responses are gathered, and then flushed once. With TLS each flush costs at least one record and one system call.
/// </remarks>
internal sealed class PipeResponseSender(PipeWriter output, Action requestPump) : ResponseSender
{
    private readonly Queue<Request> _queue = new();
    private readonly List<Request> _writing = [];
    private Task? _write;

    public override bool InFlight => _write is { IsCompleted: false };

    public override void Enqueue(Request response) => _queue.Enqueue(response);

    public override void Pump(List<Request> sent)
    {
        while (true)
        {
            if (_write is { } write)
            {
                if (!write.IsCompleted) return;
                _write = null;
                if (write.Exception is { } failure) throw new IOException("the client is gone", failure.InnerException);
                sent.AddRange(_writing);
                _writing.Clear();
            }

            if (_queue.Count == 0) return;
            while (_queue.TryDequeue(out Request? response)) _writing.Add(response);
            _write = WriteAsync();
            if (_write.IsCompleted) continue;
            _write.ContinueWith((_, state) => ((Action)state!)(), requestPump, TaskScheduler.Default);
            return;
        }
    }

    public override void Dispose()
    {
        foreach (Request unsent in _writing) unsent.Release();
        _writing.Clear();
        while (_queue.TryDequeue(out Request? unsent)) unsent.Release();
    }

    private async Task WriteAsync()
    {
        int unflushedBytes = 0;
        foreach (Request response in _writing)
        {
            foreach (ResponsePart part in response.Parts)
            {
                for (int done = 0; done < part.Length;)
                {
                    int count = Math.Min(part.Length - done, BufferBytes - unflushedBytes);
                    Write(part, done, count);
                    done += count;
                    unflushedBytes += count;
                    if (unflushedBytes < BufferBytes) continue;
                    await FlushAsync().ConfigureAwait(false);
                    unflushedBytes = 0;
                }
            }
        }

        if (unflushedBytes > 0) await FlushAsync().ConfigureAwait(false);
    }

    private void Write(ResponsePart part, int from, int count)
    {
        Span<byte> room = output.GetSpan(count)[..count];
        if (part.File is null) part.Bytes.Span.Slice(from, count).CopyTo(room);
        else part.File.CopyPart(from, room);
        output.Advance(count);
    }

    private async Task FlushAsync()
    {
        FlushResult result = await output.FlushAsync().ConfigureAwait(false);
        if (result.IsCompleted || result.IsCanceled) throw new IOException("the transport was closed");
        CompletedSends++;
    }
}
