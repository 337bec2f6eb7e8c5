using System.Net;
using System.Net.Http.Headers;

namespace Chronik.ObjectStore;

/// <summary>Receives the body of a response straight into its final memory. The SDK would buffer it, hash it and copy it.</summary>
internal sealed class Download
{
    private const int SkipBufferBytes = 64 << 10;

    private static readonly AsyncLocal<Download?> Running = new();

    private readonly string _key;
    private readonly long _position; // Where the wanted part begins in the object.
    private readonly Memory<byte>? _partBuffer; // Null for a whole object.
    private bool _isReceived;

    /// <summary>For a whole object.</summary>
    public Download(string key) => _key = key;

    /// <summary>For a part of an object.</summary>
    public Download(string key, long position, Memory<byte> part)
    {
        _key = key;
        _position = position;
        _partBuffer = part;
    }

    /// <summary>The download to which the current request belongs. The SDK passes nothing of its caller on to an HTTP handler.</summary>
    public static Download? Current => Running.Value;

    /// <summary>The whole object.</summary>
    public byte[] Content { get; private set; } = [];

    /// <summary>How many bytes of the part have arrived.</summary>
    public int Count { get; private set; }

    /// <summary>Makes a request whose response goes to this download. The request may return null for a missing object.</summary>
    public async Task<T> RunAsync<T>(Func<Task<T>> request)
    {
        Running.Value = this; // No reset is needed: an async method's change of an AsyncLocal does not reach its caller.
        T response = await request().ConfigureAwait(false);
        // Otherwise, a change in the SDK would make every object look empty.
        if (response is not null && !_isReceived) throw new IOException($"the SDK has read {_key} with a request that is unknown here");
        return response;
    }

    /// <summary>False for a request that the SDK makes for itself, such as for a session or a region. It needs their responses.</summary>
    public bool IsFor(HttpRequestMessage request) => request.Method == HttpMethod.Get
        && Uri.UnescapeDataString(request.RequestUri!.AbsolutePath).EndsWith(_key, StringComparison.Ordinal);

    /// <summary>
    /// Reads the body of a successful response, and sets <c>Content</c> or <c>Count</c>. Is called again if the SDK retries the request.
    /// </summary>
    public async Task ReceiveAsync(HttpResponseMessage answer, CancellationToken cancellation)
    {
        _isReceived = true;
        if (_partBuffer is not { } part)
        {
            Content = await ReadAllAsync(answer.Content, cancellation).ConfigureAwait(false);
            return;
        }

        Count = 0;
        if (EndsAtPosition(answer.Content)) return;

        // A server that ignores Range sends the whole object.
        long? bodyStart = answer.StatusCode == HttpStatusCode.PartialContent ? answer.Content.Headers.ContentRange?.From : 0;
        if (bodyStart is null || bodyStart > _position) throw new IOException($"it did not send the bytes from {_position} on, but others");
        Stream body = await answer.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        await SkipAsync(body, _position - bodyStart.Value, cancellation).ConfigureAwait(false);
        Count = await body.ReadAtLeastAsync(part, part.Length, throwOnEndOfStream: false, cancellation).ConfigureAwait(false);
        bool endsEarly = Count < part.Length && _position + Count < answer.Content.Headers.ContentRange?.Length;
        if (endsEarly) throw new IOException($"it sent {Count} of {part.Length} bytes, although the object has more");
    }

    /// <summary>
    /// True if Azure's emulator says that the object ends where the wanted part begins. Instead of status 416, the emulator sends an empty
    /// range such as "bytes 10-9/10", which .NET cannot parse.
    /// </summary>
    private bool EndsAtPosition(HttpContent content) =>
        content.Headers.NonValidated.TryGetValues("Content-Range", out HeaderStringValues range)
        && range.ToString() == $"bytes {_position}-{_position - 1}/{_position}";

    private static async Task<byte[]> ReadAllAsync(HttpContent content, CancellationToken cancellation)
    {
        if (content.Headers.ContentLength is not { } length) return await content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
        if (length > Array.MaxLength) throw new IOException($"it sends {length} bytes, which is more than any object has");
        byte[] bytes = GC.AllocateUninitializedArray<byte>((int)length);
        Stream body = await content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        await body.ReadExactlyAsync(bytes, cancellation).ConfigureAwait(false);
        return bytes;
    }

    private static async Task SkipAsync(Stream body, long count, CancellationToken cancellation)
    {
        if (count == 0) return;
        byte[] skipped = new byte[SkipBufferBytes];
        while (count > 0)
        {
            int read = await body.ReadAsync(skipped.AsMemory(0, (int)Math.Min(count, skipped.Length)), cancellation).ConfigureAwait(false);
            if (read == 0) return;
            count -= read;
        }
    }
}
