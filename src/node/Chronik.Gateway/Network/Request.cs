using System.Buffers.Binary;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Akka.Event;
using Chronik.Gateway.FatalAnswers;
using Chronik.Gateway.Memory;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Gateway.Network;

/// <summary>
/// One request, from its arrival until its response was sent. It is also a message: the reader sends it to the connection actor when it has
/// arrived, and a handler that answers on another thread sends it again.
/// </summary>
/// <remarks>
/// The request holds its frame, which counts as request memory, until it is answered or given up. A decoded message that points into the
/// frame stays valid that long. The response must not point into the frame.
/// </remarks>
internal sealed class Request : IDeadLetterSuppression
{
    // The values of _state. If a request is done before its handler returns, the actor learns that from HandlerReturned. A request that is
    // done later sends itself to the actor again.
    private const int InHandler = 0;
    private const int AwaitingAnswer = 1;
    private const int Done = 2;

    // Estimated bytes for one array element of a request: its object, and its part of the handler's work and of the
    // answer. Roughly measured.
    private const int BytesPerElement = 256;

    private readonly MemoryLease _frameMemory;
    private readonly long _receivedAt = Stopwatch.GetTimestamp();
    private PooledBuffer? _frame;
    private KafkaWriter? _writer;
    private IResponseSource? _source;
    private int _state;
    private bool _isNotified;
    private AnswerLeases _answerMemory;

    /// <summary>Takes over the reader's reference to the frame.</summary>
    public Request(KafkaConnection connection, PooledBuffer frame, MemoryLease lease, int size)
    {
        _frameMemory = lease;
        _answerMemory = new AnswerLeases(connection);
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

    /// <summary>True once the request was answered or its connection is to be closed.</summary>
    public bool IsDone => Volatile.Read(ref _state) == Done;

    /// <summary>Null when there is no response to send.</summary>
    public IResponseMessage? Response { get; private set; }

    /// <summary>Null unless the connection is to be closed instead of answered.</summary>
    public string? CloseReason { get; private set; }

    public List<ResponsePart> Parts { get; } = new(1);

    /// <summary>The version of the response. ApiVersions answers an unknown version in version 0 (KIP-511).</summary>
    public short ResponseVersion { get; set; }

    public PooledBuffer Frame => _frame!;

    /// <summary>Reads the header and the body. Ignores bytes after the last field, as Kafka does: some clients send them.</summary>
    /// <exception cref="ProtocolException">The bytes are not a valid request.</exception>
    /// <exception cref="AnswerMemoryFullException">The request is large, and the memory for large ones is full.</exception>
    public TRequest Decode<TRequest>()
        where TRequest : IMessage<TRequest>
    {
        KafkaReader reader = new(Frame.Memory[..Size], Connection.Services.Limits.MaxRequestElements);
        ClientId = RequestDecoder.ReadHeader(ref reader).ClientId ?? "";
        IsDecoded = true;
        TRequest body = TRequest.Read(ref reader, Version);

        // Clients decide how long these requests wait. So their connections may be closed when answer memory is short.
        bool waitsForClient = Api is ApiKey.Fetch or ApiKey.JoinGroup or ApiKey.SyncGroup;
        _answerMemory.TakeDecoded((long)reader.Elements * BytesPerElement, waitsForClient);
        return body;
    }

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
        Connection.Services.RequestMemory.Return(_frameMemory);
    }

    /// <summary>
    /// Takes the request's memory over, so that the request can be answered while other threads still use its frame.
    /// On the connection's thread.
    /// </summary>
    public DetachedMemory DetachMemory() =>
        new(Connection.Services, Interlocked.Exchange(ref _frame, null), _frameMemory, _answerMemory.DetachDecoded());

    /// <summary>Encodes the response into <see cref="Parts"/>.</summary>
    /// <exception cref="AnswerMemoryFullException">The response is large, and the memory for large ones is full.</exception>
    public void Encode()
    {
        ApiInfo api = ApiCatalog.Get(Api);
        _writer = new KafkaWriter();
        int start = _writer.BeginFrame();
        _writer.WriteInt32(CorrelationId);
        if (api.ResponseHeaderVersion(Version) > 0) _writer.WriteUnsignedVarint(0); // The header has no tagged fields.
        Response!.Write(_writer, ResponseVersion);
        _writer.EndFrame(start);
        long bytes = 0;
        foreach (ResponseChunk chunk in _writer.Chunks)
        {
            ResponsePart part = ResponsePart.Of(chunk);
            bytes += part.Bytes.Length;
            Parts.Add(part);
        }

        _answerMemory.TakeAnswer(bytes);
    }

    /// <summary>Counts the memory of another node's answer until this request's response was sent. On the connection's thread.</summary>
    /// <exception cref="AnswerMemoryFullException">The answer is large, and the memory for large ones is full.</exception>
    public void TakeAnswerMemory(int bytes) => _answerMemory.TakeAnswer(bytes);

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

    /// <summary>
    /// Gives the memory back also while the response is still being made: no client will read it. Idempotent; for
    /// the connection actor only.
    /// </summary>
    public void ReturnAnswerMemory() => _answerMemory.ReturnMemory();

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

    private void Finish()
    {
        ReleaseFrame();
        if (Interlocked.Exchange(ref _state, Done) == AwaitingAnswer) Connection.Post(this);
    }
}
