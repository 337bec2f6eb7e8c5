using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Fitness;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Handlers;
using Chronik.Gateway.Network;
using Chronik.Protocol;
using Chronik.Replication;
using Chronik.Security;

namespace Chronik.Gateway;

/// <summary>One per connection: starts requests in order and sends their responses in order.</summary>
/// <remarks>
/// <code>
///   reader  --Request-->  waiting --start--> running --answered--> sender --sent--> (forgotten)
///   handler --Request (again, answered)-->      |
///   reader  --InputEnded--> stops when everything is answered, or at once when the client is gone
/// </code>
/// Produce requests of one connection run concurrently: their batches reach each partition in order, and waiting for each commit would
/// slow down a pipelining client. Every other request starts when all earlier ones were answered and sent. This also limits the responses
/// in memory when a client does not read. One timer serves all deadlines. It is set when there is none, and finds the next deadline when it
/// fires, so a busy connection does not pay for it.
/// <para>
/// Only fetching and sending can block, on a disk. So only these count as steps that may show a stalled node. All other handlers compute,
/// and a long computation is no stall.
/// </para>
/// </remarks>
internal sealed class ConnectionActor : UntypedActor, IWatchedActor
{
    private const int SmallRequestBytes = 64 << 10;

    private static readonly TimeSpan ShortestPoll = TimeSpan.FromMilliseconds(500); // The default of Kafka's clients.

    // The first sends of a response only fill the buffers of both sockets. They do not show that the client reads.
    private static readonly TimeSpan BufferingTime = TimeSpan.FromSeconds(1);

    private readonly KafkaConnection _connection;
    private readonly ApiTable _apis;
    private readonly ResponseSender _sender;
    private readonly ConnectionUse _use;
    private readonly Queue<Request> _waiting = new();
    private readonly Queue<Request> _running = new();
    private readonly List<Request> _sent = [];
    private ITimer? _timer;
    private long _timerDue;
    private (long Sends, long At)? _lastProgress; // Of the sender, as the checks during a shortage have seen it.
    private (PendingResponse Response, long Since)? _acquired; // Of the response that is being sent. A share fetch runs alone.
    private int _unsentResponses;
    private bool _lastStartedRunsAlone;
    private bool _inputEnded;
    private bool _closing;

    public ConnectionActor(KafkaConnection connection, ApiTable apis)
    {
        _connection = connection;
        _apis = apis;
        _sender = ResponseSender.For(connection, () => connection.Post(SendProgress.Instance));
        _use = new ConnectionUse(connection);
    }

    public string Work => "a response to a client";

    protected override void PreStart() => _connection.Attach(Self);

    protected override void PostStop()
    {
        _closing = true;
        _timer?.Dispose();
        AbandonRequests();
        _use.Close();
        if (!_sender.InFlight) _sender.Dispose();
        _connection.OnActorStopped();
    }

    protected override void OnReceive(object message)
    {
        _connection.Quota.BeginWork(); // The time until EndWork counts for the client's request quota.
        try
        {
            switch (message)
            {
                case Request { HasArrived: false } request:
                    request.HasArrived = true;
                    _waiting.Enqueue(request);
                    break;
                case Request: // A request comes again when it has memory, and when it is answered. Advance, below, does the work.
                    break;
                case SendProgress:
                    if (_acquired is var (response, since) && _connection.Services.Time.GetElapsedTime(since) > BufferingTime)
                        response.Progress++;
                    break;
                case TimerFired:
                    _timer?.Dispose();
                    _timer = null;
                    if (!_closing) ExpireOverdue();
                    break;
                case AnswerMemoryIsShort:
                    if (!_closing) GiveUpAnswerMemory();
                    break;
                case IConnectionWork work:
                    if (!_closing) work.Run();
                    break;
                case InputEnded ended:
                    _inputEnded = true;
                    if (ended == InputEnded.Broken || IsNonProduceWaiting) Close("the client is gone");
                    break;
                case ConnectionAborted:
                    _closing = true;
                    break;
                default:
                    Unhandled(message);
                    return;
            }

            if (!_closing) Advance();
        }
        catch (IOException)
        {
            Close("the client is gone");
        }
        catch (Exception e)
        {
            Log.Failed(_connection.Services.Log, e, _connection.Remote);
            Close("internal error");
        }

        _connection.Quota.EndWork();
        if (_closing) AbandonRequests();
        bool isAllSent = _waiting.Count == 0 && _running.Count == 0 && _unsentResponses == 0;
        if (_inputEnded && !_sender.InFlight && (_closing || isAllSent)) Context.Stop(Self);
    }

    // A client that has closed its side no longer waits for a long poll, a join or memory. Batches that it has sent are still appended.
    private bool IsNonProduceWaiting =>
        _running.TryPeek(out Request? first)
            ? first.Key != (short)ApiKey.Produce && !first.IsDone
            : _waiting.TryPeek(out first) && first.AnswerMemory.IsWaiting && _waiting.All(one => one.Key != (short)ApiKey.Produce);

    private void Advance()
    {
        do
        {
            StartWaiting();
        }
        while (SendAnswered() && !_closing && _waiting.TryPeek(out Request? next) && !next.AnswerMemory.IsWaiting);
    }

    private void StartWaiting()
    {
        while (_waiting.TryPeek(out Request? next) && !_closing)
        {
            bool isIdle = _running.Count == 0 && _unsentResponses == 0;
            bool mayOverlap = next.Key == (short)ApiKey.Produce && !_lastStartedRunsAlone;
            if ((!isIdle && !mayOverlap) || next.AnswerMemory.IsWaiting || !TryStart(next)) return;
            _waiting.Dequeue();
            _lastStartedRunsAlone = next.Key != (short)ApiKey.Produce;
            _running.Enqueue(next);
        }
    }

    // Returns false if the request must wait for answer memory.
    private bool TryStart(Request request)
    {
        ApiHandler? handler = _apis.Find(request.Key);
        try
        {
            if (_connection.Login is { } login && login.Check(request.Key) == RequestVerdict.Close)
            {
                request.Close("the client has to log in again");
            }
            else if (handler is not null && handler.Serves(request.Version))
            {
                request.ResponseVersion = request.Version;
                handler.Handle(request);
                if (request.StartedAt is null) return false;
            }
            else if (handler is ApiVersionsHandler versions)
            {
                versions.AnswerUnknownVersion(request);
            }
            else
            {
                Log.NotServed(_connection.Services.Log, _connection.Remote, request.Key, request.Version);
                request.Close("the API or version is not served");
            }
        }
        catch (ProtocolException e)
        {
            Log.Malformed(_connection.Services.Log, _connection.Remote, request.Key, request.Version, e.Message);
            request.Close("malformed request");
        }
        catch (Exception e) when (!request.IsDone)
        {
            Log.HandlerFailed(_connection.Services.Log, e, request.Api, request.Version);
            request.Close("the request failed");
        }

        // HandlerReturned records that the handler's call is over, and returns true if the request is done already.
        if (!request.HandlerReturned() && request.Deadline is { } deadline) SetTimerBy(deadline.DueAt);
        return true;
    }

    // Makes sure that the timer fires at this timestamp or earlier.
    private void SetTimerBy(long due)
    {
        if (_timer is not null && _timerDue <= due) return;
        _timer?.Dispose();
        _timerDue = due;
        TimeProvider time = _connection.Services.Time;
        double leftMs = Math.Ceiling(time.GetElapsedTime(time.GetTimestamp(), due).TotalMilliseconds);
        _timer = time.CreateTimer(
            static connection => ((KafkaConnection)connection!).Post(TimerFired.Instance), _connection,
            TimeSpan.FromMilliseconds(Math.Max(1, leftMs)), Timeout.InfiniteTimeSpan);
    }

    private void ExpireOverdue()
    {
        long now = _connection.Services.Time.GetTimestamp();
        long next = long.MaxValue;
        foreach (Request request in _running)
        {
            if (request.IsDone || request.Deadline is not { } deadline) continue;
            if (deadline.DueAt <= now) deadline.Expire();
            else next = Math.Min(next, deadline.DueAt);
        }

        if (next < long.MaxValue) SetTimerBy(next);
    }

    // Other requests wait for answer memory. A client that reads keeps its connection, however long its responses are.
    private void GiveUpAnswerMemory()
    {
        GatewayServices services = _connection.Services;
        TimeSpan limit = services.Limits.RequestMemoryPatience;
        if (_sender.InFlight)
        {
            long sends = _sender.CompletedSends;
            if (_lastProgress?.Sends != sends) _lastProgress = (sends, services.Time.GetTimestamp());
            if (services.Time.GetElapsedTime(_lastProgress.Value.At) < limit) return;
            Log.NotReading(services.Log, _connection.Remote, limit, services.Limits.MaxAnswerMemory);
            Close("the client does not read while memory is short");
        }
        else if (_running.TryPeek(out Request? first) && first is { IsDone: false, AnswerMemory.IsWaiting: false, StartedAt: { } since })
        {
            TimeSpan held = services.Time.GetElapsedTime(since);
            if (held >= ShortestPoll) (first.Operation as ILongPoll)?.StopPolling();

            // A client decides how long a rebalance takes, and these requests have no early answer.
            bool isLargeJoin = first is { Api: ApiKey.JoinGroup or ApiKey.SyncGroup, AnswerMemory.Bytes: > SmallRequestBytes };
            if (!isLargeJoin || held <= limit) return;
            Log.LongJoin(services.Log, _connection.Remote, first.Api, limit, services.Limits.MaxAnswerMemory);
            Close("a large request waits for a rebalance while memory is short");
        }
    }

    // Returns true when everything was sent, so that the next request may start.
    private bool SendAnswered()
    {
        while (_running.TryPeek(out Request? first) && first.IsDone)
        {
            first.BuildResponse();
            if (first.CloseReason is not null || !first.NotifyAnswered()) break;
            _running.Dequeue();
            _connection.Quota.Charge(first);
            if (first.Response is null)
            {
                first.RecordMetrics(_use);
                first.Release();
                continue;
            }

            try
            {
                first.Encode();
            }
            catch
            {
                first.Release();
                throw;
            }

            _sender.Enqueue(first);
            _acquired = first.Acquired is { } acquired ? (acquired, _connection.Services.Time.GetTimestamp()) : null;
            _unsentResponses++;
        }

        try
        {
            using RunningSteps.Step step = _connection.Services.Steps.Begin(this);
            _sender.Pump(_sent);
        }
        finally
        {
            foreach (Request request in _sent)
            {
                _unsentResponses--;
                request.Acquired?.MarkSent();
                request.RecordMetrics(_use);
                request.Release();
            }

            if (_sent.Count > 0) _connection.Touch();
            _sent.Clear(); // At once: a request with thousands of partitions would survive the next garbage collection.
        }

        // A request that closes the connection does so only after all earlier responses were sent.
        if (_unsentResponses == 0 && !_closing
            && _running.TryPeek(out Request? next) && next is { IsDone: true, CloseReason: { } reason })
        {
            next.NotifyAnswered();
            Close(reason);
        }

        bool isAllSent = _running.Count == 0 && _unsentResponses == 0;
        if (isAllSent && _connection.Login is { HasFailed: true }) Close("the client could not log in again");
        return isAllSent;
    }

    private void Close(string reason)
    {
        if (_closing) return;
        _closing = true;
        _connection.Services.Metrics.CountError("closed");
        if (_sender.InFlight) _connection.Abort(reason);
        else _connection.StopReading();
    }

    // Requests that still run elsewhere release their frame when they end.
    private void AbandonRequests()
    {
        while (_waiting.TryDequeue(out Request? request)) request.Release();
        while (_running.TryDequeue(out Request? request))
        {
            _use.Count(request, bytesOut: 0);
            request.Operation?.Dispose();
            request.Operation = null;
            if (request.IsDone) request.Release();
            else request.Abandon();
        }
    }

    private sealed class TimerFired : IDeadLetterSuppression
    {
        public static readonly TimerFired Instance = new();
    }

    private sealed class SendProgress : IDeadLetterSuppression
    {
        public static readonly SendProgress Instance = new();
    }
}
