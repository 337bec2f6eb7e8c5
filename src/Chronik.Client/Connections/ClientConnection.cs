using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>A connection to a broker. Waits when a quota demands it, and logs in again. Closes at its first failure. Thread-safe.</summary>
/// <remarks>A request is sent without waiting for earlier answers. A broker answers in the order of the requests.</remarks>
/// <param name="requests">Takes the requests. The connection closes both streams.</param>
/// <param name="answers">Has the answers; may be the same stream.</param>
/// <param name="timeout">How long to wait for an answer.</param>
internal sealed class ClientConnection(
    string address, string clientId, Stream requests, Stream answers, TimeSpan timeout, CancellationToken stop)
    : IDisposable
{
    private const int LargestAnswer = 1 << 29;
    private const ApiKey FirstOwnApi = ApiKey.ReadKey; // Brokers do not advertise Chronik's own APIs.

    private static readonly TimeSpan LongPause = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource<string> _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly byte[] _length = new byte[sizeof(int)];
    private readonly Lock _greetingLock = new();
    private byte[] _frame = [];
    private Turn? _lastTurn;
    private long _lastUse = Stopwatch.GetTimestamp();
    private volatile string? _whyClosed;
    private bool _hasAnswered;
    private bool _hasWritten;
    private Deadline _pauseEnd;
    private bool _hasWarned;
    private volatile Task<ApiVersionsResponse>? _greeting;
    private Task<bool>? _isChronik;

    public string Address => address;

    /// <summary>The option that sets the time limit, for messages; null if the user cannot set it.</summary>
    public string? TimeoutOption { get; init; }

    /// <summary>Ends the message about a connection that the broker has closed before its first answer.</summary>
    public string? AdviceIfUnanswered { get; init; }

    public LoginSession? Login { get; init; }

    /// <summary>Told once when a quota causes a long pause.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>Keeps the operating system from sending a write after the client has given up on it, and closed the connection.</summary>
    public Action? DropUnsent { get; init; }

    /// <summary>True if the connection has many users. Set it before the first request.</summary>
    public bool IsShared { get; set; }

    public bool IsClosed => _whyClosed is not null;

    /// <summary>Completes with the reason.</summary>
    public Task<string> Closed => _closed.Task;

    /// <summary>True if the connection was closed because an answer did not come in time.</summary>
    public bool WasSilent { get; private set; }

    private string ClosedByClient => $"{Address}: the client has closed the connection";

    private bool IsAwaited => _lastTurn is { Answered.Task.IsCompleted: false };

    private TimeSpan IdleFor => IsAwaited ? TimeSpan.Zero : Stopwatch.GetElapsedTime(_lastUse);

    /// <summary>Learns which requests the broker knows. That also proves that a broker is at this address, and that it answers.</summary>
    public Task<ApiVersionsResponse> GreetAsync(TimeSpan? patience = null)
    {
        if (_greeting is { } begun) return begun;
        lock (_greetingLock) return _greeting ??= AskForVersionsAsync(patience);
    }

    /// <summary>Whether the broker serves one of these versions of an API of Kafka.</summary>
    public async ValueTask<bool> ServesAsync(ApiKey api, RequestVersions version) =>
        version.HighestOf(Find(await GreetAsync(), api)) is not null;

    /// <summary>The version that a request gets. A broker closes the connection at an API or a version that it does not know.</summary>
    /// <exception cref="MissingApiException">The broker serves none of these versions.</exception>
    public async ValueTask<short> ChooseAsync(ApiKey api, RequestVersions version)
    {
        if (api >= FirstOwnApi) return await IsChronikAsync() ? version.Newest : throw new MissingApiException(Address, api);
        ApiVersionsResponse.ApiVersion? served = Find(await GreetAsync(), api);
        return version.HighestOf(served) ?? throw new MissingApiException(Address, api, version, served);
    }

    /// <summary>Sends a request, and returns the answer. Without sharing, its bytes are valid until the next request.</summary>
    /// <param name="version">The versions that the caller can use. The highest one that the broker serves is sent.</param>
    /// <param name="patience">The time limit, from the answer to the previous request; null for the connection's timeout.</param>
    /// <exception cref="ConnectionLostException">The broker does not answer.</exception>
    /// <exception cref="ClientException">The answer is not that of a Kafka broker.</exception>
    /// <exception cref="MissingApiException">The broker serves none of the versions.</exception>
    public Task<TResponse> AskAsync<TResponse>(IRequestMessage<TResponse> request, RequestVersions version, TimeSpan? patience = null)
        where TResponse : IResponseMessage
    {
        // The request takes its turn at once, behind the questions that choose its version, so that waiting requests keep their order.
        _ = GreetAsync(patience);
        if (request.ApiKey >= FirstOwnApi) _ = IsChronikAsync(patience);
        return ExchangeAsync(request, new Turn { Versions = version }, patience);
    }

    /// <summary>Closes the connection, unless it is shared.</summary>
    public void Dispose()
    {
        if (!IsShared) Close(ClosedByClient, IsAwaited);
    }

    /// <summary>Closes a connection that has failed. Requests that are still waiting fail with this reason.</summary>
    public void GiveUp(string reason) => Close(reason, mayHaveUnsent: true);

    /// <summary>Closes the connection when it is idle for too long, or the token is cancelled. Completes once it is closed.</summary>
    public async Task CloseWhenIdleAsync(TimeSpan maxIdle, CancellationToken end)
    {
        while (!IsClosed && !end.IsCancellationRequested && maxIdle - IdleFor is { Ticks: > 0 } left)
            await ((Task)Closed.WaitAsync(left, end)).Quietly();
        Close(ClosedByClient, IsAwaited);
    }

    private static ApiVersionsResponse.ApiVersion? Find(ApiVersionsResponse served, ApiKey api)
    {
        foreach (ApiVersionsResponse.ApiVersion one in served.ApiKeys)
            if (one.ApiKey == (short)api) return one;
        return null;
    }

    private Task<bool> IsChronikAsync(TimeSpan? patience = null)
    {
        lock (_greetingLock) return _isChronik ??= ClusterLevel.IsChronikAsync(this, patience);
    }

    private async Task<ApiVersionsResponse> AskForVersionsAsync(TimeSpan? patience)
    {
        ApiVersionsResponse answer = await ExchangeAsync(new ApiVersionsRequest(), new Turn { Version = 0 }, patience);
        if (answer.ErrorCode == 0) return answer;
        string reason = $"{Address} does not tell which requests it knows ({(KafkaError)answer.ErrorCode})";
        GiveUp(reason);
        throw new ConnectionLostException(this, reason);
    }

    private async Task<TResponse> ExchangeAsync<TResponse>(IRequestMessage<TResponse> request, Turn turn, TimeSpan? patience)
        where TResponse : IResponseMessage
    {
        TimeSpan answerTimeout = patience ?? timeout;
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Turn? earlier = Interlocked.Exchange(ref _lastTurn, turn);
        Task sending = SendAsync(request, earlier, turn, limit.Token);
        try
        {
            if (earlier is not null) await earlier.Answered.Task;
            limit.CancelAfter(_pauseEnd.Left + answerTimeout);
            await sending;
            return (TResponse)await ReceiveAnswerAsync(request.ApiKey, turn.Version, limit.Token);
        }
        catch (Exception e) when (e is not (ClientException or ConnectionLostException)) // Those come from choosing the version.
        {
            bool isTimeout = e is OperationCanceledException && !stop.IsCancellationRequested;
            string? loss = _whyClosed ?? (isTimeout ? TimeoutText(answerTimeout) : LossText(e));
            WasSilent |= isTimeout && !IsClosed;
            GiveUp(loss ?? e.Message); // The next answer could no longer be told from this one.
            stop.ThrowIfCancellationRequested();
            if (loss is not null) throw new ConnectionLostException(this, loss);
            if (e is not ProtocolException) throw;
            throw new ClientException($"{Address} does not answer as a Kafka broker ({e.Message}). Is this the port for Kafka clients?");
        }
        finally
        {
            _lastUse = Stopwatch.GetTimestamp();
            turn.Sent.TrySetResult();
            turn.Answered.SetResult();
        }
    }

    private void Close(string reason, bool mayHaveUnsent)
    {
        if (Interlocked.CompareExchange(ref _whyClosed, reason, null) is not null) return;
        if (mayHaveUnsent && _hasWritten) DropUnsent?.Invoke();
        requests.Dispose();
        answers.Dispose();
        _closed.SetResult(reason);
    }

    private async Task SendAsync(IRequestMessage request, Turn? earlier, Turn turn, CancellationToken limit)
    {
        if (turn.Versions is { } usable) turn.Version = await ChooseAsync(request.ApiKey, usable);
        if (earlier is not null) await earlier.Sent.Task;
        if (!_pauseEnd.HasPassed) await Task.Delay(_pauseEnd.Left, limit); // The broker reads nothing during its pause.
        bool logsIn = Login is { IsDue: true };
        if (logsIn && earlier is not null) await earlier.Answered.Task; // The login reads its own answers.
        ObjectDisposedException.ThrowIf(IsClosed, this);
        if (logsIn) await Login!.LogInAsync(limit);

        _hasWritten |= request.ApiKey == ApiKey.Produce;

        // The writer is not a field, because disposing the connection during a request would then free a buffer that is in use.
        using KafkaWriter writer = new();
        RequestFrame.Write(writer, request, turn.Version, correlationId: 0, clientId);
        foreach (ResponseChunk chunk in writer.Chunks)
            await requests.WriteAsync(chunk.Records is { } records ? ((MemoryRecords)records).Memory : chunk.Bytes, limit);
        turn.Sent.TrySetResult();
    }

    private async ValueTask<IResponseMessage> ReceiveAnswerAsync(ApiKey api, short version, CancellationToken limit)
    {
        ObjectDisposedException.ThrowIf(IsClosed, this);
        await FillAsync(_length, limit);
        int bytes = BinaryPrimitives.ReadInt32BigEndian(_length);
        if (bytes is < sizeof(int) or > LargestAnswer) throw new ProtocolException($"an answer of {bytes} bytes");
        Memory<byte> frame = IsShared ? new byte[bytes] : ReusedFrame(bytes);
        await FillAsync(frame, limit);
        _hasAnswered |= api != ApiKey.ApiVersions; // A port that needs a login answers that one, too.

        IResponseMessage answer = RequestDecoder.ReadResponse(api, version, frame, out _, maxElements: int.MaxValue);
        if (answer is IThrottledResponse { ThrottleTimeMs: > 0 and var ms }) DelayNextRequest(api, TimeSpan.FromMilliseconds(ms));
        return answer;
    }

    private string TimeoutText(TimeSpan waited)
    {
        string option = TimeoutOption is null ? string.Empty : $" ({TimeoutOption})";
        return string.Create(CultureInfo.InvariantCulture, $"{Address}: no answer within {waited.TotalSeconds} s{option}");
    }

    /// <summary>Null if the failure is not the loss of the connection.</summary>
    private string? LossText(Exception failure)
    {
        if (failure is not IOException) return null;
        string advice = _hasAnswered || AdviceIfUnanswered is null ? "" : $". {AdviceIfUnanswered}";
        return $"{Address}: the connection was lost: {failure.GetBaseException().Message}{advice}";
    }

    private void DelayNextRequest(ApiKey api, TimeSpan pause)
    {
        _pauseEnd = Deadline.In(pause);
        if (pause < LongPause || _hasWarned) return;
        _hasWarned = true;
        string quota = api switch
        {
            ApiKey.Produce or ApiKey.Import => "producer_byte_rate or request_percentage",
            ApiKey.Fetch or ApiKey.ShareFetch or ApiKey.ReadKey or ApiKey.ReadKeys => "consumer_byte_rate or request_percentage",
            ApiKey.CreateTopics or ApiKey.CreatePartitions or ApiKey.DeleteTopics => "controller_mutation_rate or request_percentage",
            _ => "request_percentage",
        };
        Warn?.Invoke($"{Address} pauses this client for {(int)pause.TotalSeconds} s, because of its quota {quota}");
    }

    private Memory<byte> ReusedFrame(int bytes)
    {
        if (_frame.Length < bytes) _frame = new byte[Math.Max(bytes, Math.Min(LargestAnswer, _frame.Length * 2))];
        return _frame.AsMemory(0, bytes);
    }

    private async ValueTask FillAsync(Memory<byte> buffer, CancellationToken limit)
    {
        if (await answers.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, limit) < buffer.Length)
            throw new EndOfStreamException("the broker has closed it");
    }

    /// <summary>A request's place in the line. The next request waits for both steps, also if they fail.</summary>
    private sealed class Turn
    {
        /// <summary>Those from which <see cref="Version"/> is chosen; null if it is fixed.</summary>
        public RequestVersions? Versions { get; init; }

        public short Version { get; set; }

        public TaskCompletionSource Sent { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Answered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
