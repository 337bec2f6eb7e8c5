using System.Buffers.Binary;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Akka.Event;
using Chronik.Gateway.Clients;
using Chronik.Gateway.FatalAnswers;
using Chronik.Gateway.Memory;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Replication;

namespace Chronik.Gateway.Network;

/// <summary>
/// One request, from its arrival until its response was sent. It is also a message: the reader sends it to the connection actor when it has
/// arrived, and a handler that answers on another thread sends it again.
/// </summary>
/// <remarks>
/// The request holds its frame, which counts as request memory, until it is answered or given up. A decoded message that points into the
/// frame stays valid that long. The response must not point into the frame. The decoded message and the response count as answer memory,
/// from the request's start until the response was sent.
/// </remarks>
internal sealed class Request : IDeadLetterSuppression
{
    // The values of _state. If a request is done before its handler returns, the actor learns that from HandlerReturned. A request that is
    // done later sends itself to the actor again.
    private const int InHandler = 0;
    private const int AwaitingAnswer = 1;
    private const int Done = 2;

    private const int OwnBytes = 2 << 10; // This object, its handler's work, and a short response.
    private const int MeasuredFromBytes = 1 << 20;

    private readonly MemoryLease _frameMemory;
    private readonly long _receivedAt = Stopwatch.GetTimestamp();
    private PooledBuffer? _frame;
    private KafkaWriter? _writer;
    private IResponseSource? _source;
    private int _state;
    private bool _isNotified;
    private long _decodedBytes;
    private KafkaError? _error;
    private MemoryLease? _forwardedMemory;

    /// <summary>Takes over the reader's reference to the frame.</summary>
    public Request(KafkaConnection connection, PooledBuffer frame, MemoryLease lease, int size)
    {
        _frameMemory = lease;
        AnswerMemory = connection.Services.AnswerMemory.NewLease();
        Connection = connection;
        _frame = frame;
        Size = size;
        Key = BinaryPrimitives.ReadInt16BigEndian(frame.Span);
        Version = BinaryPrimitives.ReadInt16BigEndian(frame.Span[2..]);
        CorrelationId = BinaryPrimitives.ReadInt32BigEndian(frame.Span[4..]);
    }

    public KafkaConnection Connection { get; }

    /// <summary>The header and the body, in bytes.</summary>
    public int Size { get; }

    /// <summary>How long the client has to pause because this request is above a quota, in milliseconds.</summary>
    public long PauseMs { get; set; }

    /// <summary>The bytes of batches for schedules. The broker will write them a second time, so a quota counts them twice.</summary>
    public int ScheduledBytes { get; set; }

    /// <summary>As the client sent it; may be a key that no API has.</summary>
    public short Key { get; }

    /// <summary>As the client sent it.</summary>
    public short Version { get; }

    public int CorrelationId { get; }

    /// <summary>Empty when the client sent none.</summary>
    public string ClientId { get; private set; } = "";

    /// <summary>True once the header was read. Until then, <see cref="ClientId"/> is unknown.</summary>
    public bool IsDecoded { get; private set; }

    /// <summary>Valid only after the key was found in the API table.</summary>
    public ApiKey Api => (ApiKey)Key;

    /// <summary>True after the connection actor has received the request.</summary>
    public bool HasArrived { get; set; }

    /// <summary>Disposed when the client disconnects while the request is waiting.</summary>
    public IDisposable? Operation { get; set; }

    /// <summary>Null when the request may take any time.</summary>
    public IDeadline? Deadline { get; set; }

    /// <summary>Bytes of request memory.</summary>
    public long HeldBytes => _frameMemory.Bytes;

    public MemoryLease AnswerMemory { get; private set; }

    /// <summary>Memory for the answers of other nodes, until the response is encoded. First use it on the connection's thread.</summary>
    public MemoryLease ForwardedMemory => _forwardedMemory ??= Connection.Services.AnswerMemory.NewLease();

    /// <summary>When the request got its answer memory, by <see cref="GatewayServices.Time"/>; null while it waits.</summary>
    public long? StartedAt { get; private set; }

    /// <summary>Learns when the response was sent; null unless that has records of a share group.</summary>
    public PendingResponse? Acquired { get; set; }

    /// <summary>The first error that the client sees. It reports a closed connection as a network error.</summary>
    public KafkaError Error => CloseReason is null ? _error ?? ResponseErrors.FirstIn(Response) : KafkaError.NetworkException;

    /// <summary>True once the request was answered or its connection is to be closed.</summary>
    public bool IsDone => Volatile.Read(ref _state) == Done;

    /// <summary>Null when there is no response to send, and once it is encoded.</summary>
    public IResponseMessage? Response { get; private set; }

    /// <summary>Null unless the connection is to be closed instead of answered.</summary>
    public string? CloseReason { get; private set; }

    public List<ResponsePart> Parts { get; } = new(1);

    /// <summary>The version of the response. ApiVersions answers an unknown version in version 0 (KIP-511).</summary>
    public short ResponseVersion { get; set; }

    public PooledBuffer Frame => _frame!;

    /// <summary>
    /// Reads the header and the body, and reserves memory for them and the answer. Ignores bytes after the last field, as Kafka does: some
    /// clients send them.
    /// </summary>
    /// <returns>Null if the request must wait for memory. It keeps only its frame meanwhile, and then comes to its handler again.</returns>
    /// <exception cref="ProtocolException">The bytes are not a valid request.</exception>
    public TRequest? TryStart<TRequest>()
        where TRequest : class, IRequestMessage, IMessage<TRequest>
    {
        GatewayServices services = Connection.Services;
        KafkaReader reader = new(Frame.Memory[..Size], services.Limits.MaxRequestElements);
        ClientId = RequestDecoder.ReadHeader(ref reader).ClientId ?? "";
        IsDecoded = true;
        TRequest body = TRequest.Read(ref reader, Version);
        _decodedBytes = OwnBytes + ((long)reader.Elements * AnswerEstimate.BytesPerElement) + ((long)reader.StringBytes * sizeof(char));
        long bytes = _decodedBytes + Math.Min(AnswerEstimate.Of(body, services), services.Limits.LargestAnswerBytes);
        if (!AnswerMemory.TryGrowTo(bytes) && AnswerMemory.GrowToAsync(bytes) is { IsCompleted: false } turn)
        {
            services.Metrics.CountThrottle("memory");
            turn.ContinueWith(_ => Connection.Post(this), TaskScheduler.Default);
            return null;
        }

        StartedAt = services.Time.GetTimestamp();
        return body;
    }

    /// <summary>Waits until the request has memory for an answer of this size.</summary>
    /// <exception cref="OperationCanceledException">The connection has ended.</exception>
    public async Task ReserveAsync(long answerBytes)
    {
        if (!await AnswerMemory.GrowToAsync(_decodedBytes + answerBytes).ConfigureAwait(false)) throw new OperationCanceledException();
    }

    /// <summary>Replaces the reservation for the answer with its real size.</summary>
    public void KeepMemory(long answerBytes) => AnswerMemory.Resize(_decodedBytes + answerBytes);

    /// <summary>The part of the frame that holds the batches of a decoded field; empty when the field is absent.</summary>
    public BufferSlice SliceOf(Records? records)
    {
        if (records is not MemoryRecords { Memory: { IsEmpty: false } memory }
            || !MemoryMarshal.TryGetArray(memory, out ArraySegment<byte> bytes))
            return default;

        Invariant.Require(ReferenceEquals(bytes.Array, Frame.Array));
        return Frame.Slice(bytes.Offset, bytes.Count);
    }

    /// <summary>Call once, from any thread.</summary>
    public void Complete(IResponseMessage response)
    {
        Response = response;
        Finish();
    }

    /// <summary>
    /// Answers with the response that <paramref name="source"/> creates on the connection's thread. Call once, from any thread.
    /// </summary>
    public void Complete(IResponseSource source)
    {
        _source = source;
        Finish();
    }

    /// <summary>Asks the response source, if there is one, for the response.</summary>
    public void BuildResponse()
    {
        if (_source is not { } source) return;
        _source = null;
        switch (source.MakeResponse())
        {
            case { Response: { } response }:
                Response = response;
                break;
            case { CloseReason: { } reason }:
                CloseReason = reason;
                break;
        }
    }

    /// <summary>Closes the connection instead of answering. Call once, from any thread.</summary>
    public void Close(string reason)
    {
        CloseReason = reason;
        Finish();
    }

    /// <summary>Call when the handler has returned. True when the request is already done.</summary>
    public bool HandlerReturned() => Interlocked.CompareExchange(ref _state, AwaitingAnswer, InHandler) == Done;

    /// <summary>Releases the frame before the request is answered, for requests that wait long. Idempotent.</summary>
    public void ReleaseFrame()
    {
        if (Interlocked.Exchange(ref _frame, null) is not { } frame) return;
        frame.Release();
        _frameMemory.Dispose();
    }

    /// <summary>
    /// Takes the request's memory over, so that the request can be answered while other threads still use its frame.
    /// On the connection's thread.
    /// </summary>
    public DetachedMemory DetachMemory()
    {
        DetachedMemory detached = new(Interlocked.Exchange(ref _frame, null), _frameMemory, AnswerMemory);
        AnswerMemory = Connection.Services.AnswerMemory.NewLease();
        return detached;
    }

    /// <summary>Encodes the response into <see cref="Parts"/>. From then on, the request keeps and counts only these.</summary>
    public void Encode()
    {
        ApiInfo api = ApiCatalog.Get(Api);
        _writer = new KafkaWriter();
        int start = _writer.BeginFrame();
        _writer.WriteInt32(CorrelationId);
        if (api.ResponseHeaderVersion(Version) > 0) _writer.WriteUnsignedVarint(0); // The header has no tagged fields.
        bool mayBeLong = AnswerMemory.Bytes > MeasuredFromBytes && Api is not (ApiKey.Fetch or ApiKey.ShareFetch);
        if (mayBeLong) _writer.EnsureRoom(checked((int)KafkaWriter.Measure(Response!.Write, ResponseVersion)));
        Response!.Write(_writer, ResponseVersion);
        _writer.EndFrame(start);
        long recordBytes = 0;
        int bufferBytes = Math.Min(_writer.Length, ResponseSender.BufferBytes);
        foreach (ResponseChunk chunk in _writer.Chunks)
        {
            ResponsePart part = ResponsePart.Of(chunk);
            if (chunk.Records is not null) recordBytes += part.Bytes.Length;
            if (part.File is not null) bufferBytes = ResponseSender.BufferBytes;
            Parts.Add(part);
        }

        _error = Error;
        Response = null;
        AnswerMemory.Resize(OwnBytes + _writer.Capacity + recordBytes + bufferBytes);
        _forwardedMemory?.Dispose();
    }

    /// <summary>Call when the response was sent, or never will be.</summary>
    public void Release()
    {
        ReleaseFrame();
        _writer?.Dispose();
        _writer = null;
        Parts.Clear();
        Connection.Gate.Leave(Size);
        ReturnAnswerMemory();
    }

    /// <summary>No client will read the response. A handler may still use the decoded message, so that now counts with the frame.</summary>
    public void Abandon()
    {
        _frameMemory.Resize(_frameMemory.Bytes + _decodedBytes);
        ReturnAnswerMemory();
    }

    /// <summary>Logs an answer that ends a producer or a group member. Call before the answer is sent, from any thread.</summary>
    public void LogFatal(FatalAnswer answer) =>
        Connection.Services.FatalAnswers.LogRateLimited(answer, Api, Version, ClientId, Connection.ClientHost);

    /// <summary>Adds the answered request to the metrics, and to its client's counts.</summary>
    public void RecordMetrics(ConnectionUse use)
    {
        int bytes = 0;
        foreach (ResponsePart part in CollectionsMarshal.AsSpan(Parts)) bytes += part.Length;
        Connection.Services.Metrics.CountAnswer(Api, _receivedAt, bytes);
        use.Count(this, bytes);
    }

    /// <summary>Calls <see cref="GatewayServices.Answered"/> once. Returns false when the response must not be sent.</summary>
    public bool NotifyAnswered()
    {
        if (_isNotified || Connection.Services.Answered is not { } answered) return true;
        _isNotified = true;
        if (answered(new AnsweredRequest(Api, Version, ClientId, Response, CloseReason))) return true;
        CloseReason ??= "its answer is withheld";
        return false;
    }

    private void ReturnAnswerMemory()
    {
        AnswerMemory.Dispose();
        _forwardedMemory?.Dispose();
    }

    private void Finish()
    {
        ReleaseFrame();
        if (Interlocked.Exchange(ref _state, Done) == AwaitingAnswer) Connection.Post(this);
    }
}
