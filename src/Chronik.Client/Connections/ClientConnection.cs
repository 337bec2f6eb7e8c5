using System.Buffers.Binary;
using System.Globalization;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>A connection to a broker. Waits when a quota demands it, and logs in again. Handles one request at a time.</summary>
/// <param name="requests">Takes the requests. The connection closes both streams.</param>
/// <param name="answers">Has the answers; may be the same stream.</param>
/// <param name="timeout">How long to wait for an answer.</param>
internal sealed class ClientConnection(
    string address, string clientId, Stream requests, Stream answers, TimeSpan timeout, CancellationToken stop)
    : IDisposable
{
    private const int LargestAnswer = 1 << 29;

    private static readonly TimeSpan LongPause = TimeSpan.FromSeconds(5);

    private byte[] _frame = new byte[4096];
    private bool _hasAnswered;
    private Deadline _pauseEnd;
    private bool _hasWarned;
    private ApiVersionsResponse? _versions;

    public string Address => address;

    /// <summary>The option that sets the time limit, for messages; null if the user cannot set it.</summary>
    public string? TimeoutOption { get; init; }

    /// <summary>Ends the message about a connection that the broker has closed before its first answer.</summary>
    public string? AdviceIfUnanswered { get; init; }

    public LoginSession? Login { get; init; }

    /// <summary>Told once when a quota causes a long pause.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>Whether the broker serves a version of an API. A broker closes the connection at a request that it does not know.</summary>
    public async ValueTask<bool> ServesAsync(ApiKey api, short version)
    {
        _versions ??= await AskAsync(new ApiVersionsRequest(), version: 0);
        return _versions.ApiKeys.Any(one => one.ApiKey == (short)api && one.MinVersion <= version && version <= one.MaxVersion);
    }

    /// <summary>Sends a request, and returns the answer. Its bytes and records are valid until the next request.</summary>
    /// <param name="patience">How long to wait for this answer; null for the connection's timeout.</param>
    /// <exception cref="ConnectionLostException">The broker does not answer.</exception>
    /// <exception cref="ClientException">The answer is not that of a Kafka broker.</exception>
    public async Task<TResponse> AskAsync<TResponse>(IRequestMessage<TResponse> request, short version, TimeSpan? patience = null)
        where TResponse : IResponseMessage
    {
        if (!_pauseEnd.HasPassed) await Task.Delay(_pauseEnd.Left, stop); // The broker reads nothing during its pause.
        TimeSpan answerTimeout = patience ?? timeout;
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(answerTimeout);
        try
        {
            if (Login is { IsDue: true }) await Login.LogInAsync(limit.Token);
            // The writer is not a field, because disposing the connection during a request would then free a buffer that is in use.
            using KafkaWriter writer = new();
            RequestFrame.Write(writer, request, version, correlationId: 0, clientId);
            foreach (ResponseChunk chunk in writer.Chunks)
                await requests.WriteAsync(chunk.Records is { } records ? ((MemoryRecords)records).Memory : chunk.Bytes, limit.Token);
            int answerBytes = BinaryPrimitives.ReadInt32BigEndian((await ReceiveAsync(sizeof(int), limit.Token)).Span);
            if (answerBytes is < sizeof(int) or > LargestAnswer) throw new ProtocolException($"an answer of {answerBytes} bytes");
            ReadOnlyMemory<byte> frame = await ReceiveAsync(answerBytes, limit.Token);
            _hasAnswered = true;
            TResponse answer = (TResponse)RequestDecoder.ReadResponse(request.ApiKey, version, frame, out _, maxElements: int.MaxValue);
            if (answer is IThrottledResponse { ThrottleTimeMs: > 0 and var ms })
                DelayNextRequest(request.ApiKey, TimeSpan.FromMilliseconds(ms));
            return answer;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            string option = TimeoutOption is null ? string.Empty : $" ({TimeoutOption})";
            throw new ConnectionLostException(
                this, string.Create(CultureInfo.InvariantCulture, $"{Address}: no answer within {answerTimeout.TotalSeconds} s{option}"));
        }
        catch (IOException e)
        {
            string advice = _hasAnswered || AdviceIfUnanswered is null ? "" : $". {AdviceIfUnanswered}";
            throw new ConnectionLostException(this, $"{Address}: the connection was lost: {(e.InnerException ?? e).Message}{advice}");
        }
        catch (ProtocolException e)
        {
            throw new ClientException($"{Address} does not answer as a Kafka broker ({e.Message}). Is this the port for Kafka clients?");
        }
    }

    /// <summary>Closes the connection. A request that is still waiting fails.</summary>
    public void Dispose()
    {
        requests.Dispose();
        answers.Dispose();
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

    private async Task<ReadOnlyMemory<byte>> ReceiveAsync(int count, CancellationToken limit)
    {
        if (_frame.Length < count) _frame = new byte[Math.Max(count, Math.Min(LargestAnswer, _frame.Length * 2))];
        Memory<byte> frame = _frame.AsMemory(0, count);
        return await answers.ReadAtLeastAsync(frame, count, throwOnEndOfStream: false, limit) == count
            ? frame
            : throw new EndOfStreamException("the broker has closed it");
    }
}
