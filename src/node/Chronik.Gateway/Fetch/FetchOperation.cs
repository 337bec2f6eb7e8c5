using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Fitness;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Forwarding;
using Chronik.Gateway.Memory;
using Chronik.Gateway.Network;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Fetch;

/// <summary>The partitions that a fetch reads, and its session, if it has one.</summary>
/// <param name="IsIncremental">True if the response leaves out the partitions without changes.</param>
internal readonly record struct FetchScope(List<FetchItem> Items, FetchSession? Session, bool IsIncremental);

/// <summary>
/// One fetch, from its start to its answer. Reads the available records. If the client wants more, waits for a partition's high watermark,
/// the confirmation of a follower read, memory, or the timeout, and reads again.
/// </summary>
/// <remarks>
/// A follower read is confirmed when the leader has said how far the follower may be read (ReadIndex). A fetch runs on its connection's
/// thread. Only <see cref="Wake"/> is called on other threads, and just posts a message.
/// </remarks>
internal sealed class FetchOperation(
    GatewayServices services, FetchRequest body, Request request, FetchScope scope, RequestAccess<FetchResponse>? access)
    : IFetchWaiter, IConnectionWork, ILongPoll, IWatchedActor, IDisposable, IDeadLetterSuppression
{
    public const sbyte ReadCommitted = 1;
    public const short FirstVersionWithTopicIds = 13;

    private readonly bool[]? _denied = access is null ? null : FetchAuthorization.FindDenied(access, body, scope.Items);
    private readonly List<FetchResult> _results = new(scope.Items.Count);
    private FetchReader? _reader;
    private ICancelable? _timer;
    private TimeSpan _timerDue;
    private int _woken;
    private bool _isWaiting;
    private bool _hasEnded;

    public GatewayServices Services => services;

    public FetchRequest Body => body;

    public Request Request => request;

    public List<FetchItem> Items => scope.Items;

    public long StartedAt { get; } = services.Time.GetTimestamp();

    public FetchMemory Memory { get; } = new(request.AnswerMemory, spareBytes: ResponseSender.BufferBytes);

    public string Work => "a client's request";

    private FetchReader Reader => _reader ??= new FetchReader(this);

    /// <summary>Whether the client may not read a partition.</summary>
    /// <param name="index">The index in <see cref="Items"/>.</param>
    public bool IsDenied(int index) => _denied?[index] == true;

    /// <summary>Answers at once if there are enough records, or if the client does not want to wait.</summary>
    public void Start()
    {
        if (TryAnswer()) return;
        request.Operation = this;
    }

    public void Wake()
    {
        if (Interlocked.Exchange(ref _woken, 1) == 0) request.Connection.Post(this);
    }

    public void Run()
    {
        if (_hasEnded) return;
        Interlocked.Exchange(ref _woken, 0); // Reset first: a wake-up from now on needs another look.
        StopWaiting();
        TryAnswer();
    }

    public void StopPolling()
    {
        body.MaxWaitMs = 0;
        Run();
    }

    public void Dispose() => End();

    private bool TryAnswer()
    {
        _results.Clear();
        using (RunningSteps.Step step = services.Steps.Begin(this)) Reader.ReadAll(_results, step);
        if (Reader.IsForwarding)
        {
            GiveUpMemory();

            // Some partitions were forwarded to their leaders. This fetch is woken when a leader has answered or was lost.
            foreach (FetchResult result in _results) result.Data.Records?.Dispose();
            return false;
        }

        TimeSpan left = MaxWait() - services.Time.GetElapsedTime(StartedAt);
        if (left > TimeSpan.Zero)
        {
            Wait(left);
            return false;
        }

        // The connection's next fetch waits longer for the partitions that this one leaves unconfirmed. But if this fetch has already
        // waited for the full time, the next one must not: such a partition may have no leader.
        bool hasWaitedFully = services.Time.GetElapsedTime(StartedAt) >= services.Limits.FollowerFetchWait;
        request.Connection.UnconfirmedPartitions = hasWaitedFully ? null : Reader.Unconfirmed;

        // An error would send the client back to the leader, so it comes only after the full wait, or where an entry for each partition
        // is needed: by Java's client in the response that opens a session, and by a broker that has forwarded the fetch.
        bool needsAllEntries = body.SessionEpoch == 0 || Forwarder.IsForwarded(request.ClientId);
        if (!hasWaitedFully && !needsAllEntries) _results.RemoveAll(result => result.IsPending);
        End();
        request.Complete(request.Connection.Quota.TryChargeFetch(request, Reader.Bytes) ? Respond() : RespondThrottled());
        return true;
    }

    // An answer without partitions, for a client above its quota. Clients ignore a new session in such an answer, so that session is
    // closed. They open another one after their pause.
    private FetchResponse RespondThrottled()
    {
        foreach (FetchResult result in _results) result.Data.Records?.Dispose();
        FetchSession? session = scope.Session;
        if (session is null || scope.IsIncremental) return new FetchResponse { SessionId = session?.Id ?? 0 };
        services.Sessions.Close(session.Id);
        return new FetchResponse();
    }

    // How long after its start the fetch is answered with the records found now. A pending confirmation is worth a wait beyond the client's
    // limit: it takes one round trip, and without it some partitions would never return records.
    private TimeSpan MaxWait()
    {
        TimeSpan requested = TimeSpan.FromMilliseconds(Math.Max(0, body.MaxWaitMs));
        if (Memory.IsShort && !Reader.MustAnswer) return requested > FetchMemory.LongestWait ? requested : FetchMemory.LongestWait;
        TimeSpan followerMax = services.Limits.FollowerFetchWait;
        bool isEnough = Reader.MustAnswer || Reader.Bytes >= body.MinBytes;
        TimeSpan wait = isEnough ? TimeSpan.Zero : requested;
        if (Reader.HasOtherLeader && wait > followerMax) wait = followerMax;
        if (Reader.Unconfirmed is null) return wait;

        // The wait for a confirmation is short, unless there is nothing else to send, or a partition is starving: the previous fetch has
        // left it unconfirmed too.
        TimeSpan confirmationWait = services.Limits.FollowerFetchGrace;
        bool isStarving = request.Connection.UnconfirmedPartitions is { } left && Reader.Unconfirmed.Overlaps(left);
        bool hasNothingToSend = !Reader.MustAnswer && Reader.Bytes == 0;
        if (isStarving || hasNothingToSend || confirmationWait > followerMax) confirmationWait = followerMax;
        return confirmationWait > wait ? confirmationWait : wait;
    }

    // Wakes this fetch when a partition has more than was just read; at once if it has more already.
    private void Wait(TimeSpan left)
    {
        _isWaiting = true;
        if (!Memory.IsShort) GiveUpMemory();
        else if (!request.AnswerMemory.IsWaiting) Memory.WaitAsync().ContinueWith(_ => Wake(), TaskScheduler.Default);
        foreach (FetchResult result in _results)
        {
            result.Data.Records?.Dispose();
            result.Partition?.Waiters.Add(this, result.HighWatermark);
        }

        TimeSpan due = services.Time.GetElapsedTime(StartedAt) + left;
        if (_timer is not null && _timerDue <= due) return;
        _timer?.Cancel();
        _timerDue = due;
        TimeSpan later = TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds));
        _timer = services.Scheduler.ScheduleTellOnceCancelable(
            later, request.Connection.Actor, new TimerFired(this), ActorRefs.NoSender);
    }

    // A waiting fetch keeps no records.
    private void GiveUpMemory()
    {
        Memory.KeptBytes = Reader.DownloadBytes;
        Memory.Trim();
    }

    private void StopWaiting()
    {
        if (!_isWaiting) return;
        _isWaiting = false;
        foreach (FetchResult result in _results) result.Partition?.Waiters.Remove(this);
    }

    private void End()
    {
        _hasEnded = true;
        request.AnswerMemory.CancelWait();
        StopWaiting();
        _timer?.Cancel();
        _timer = null;
        request.Operation = null;
    }

    private FetchResponse Respond()
    {
        foreach (FetchResult result in _results)
        {
            services.Metrics.CountFetchResult(result.Data.ErrorCode);
            result.Partition?.Traffic.CountSent(result.Data.Records?.Length ?? 0);
        }

        FetchSession? session = scope.Session;
        FetchResponse response = new() { SessionId = session?.Id ?? 0 };
        if (session is null)
        {
            foreach (FetchResult result in _results) Add(response, result);
        }
        else
        {
            lock (session.Gate)
            {
                foreach (FetchResult result in _results)
                    if (UpdateSession(result) || !scope.IsIncremental) Add(response, result);
            }
        }

        AddLeaders(response);
        return response;
    }

    // Stores the partition's offsets in the session, and returns whether the client has anything new to learn about it. A partition with
    // records moves to the end of the session's order, so that the next fetch serves the others first.
    private bool UpdateSession(FetchResult result)
    {
        FetchItem item = result.Item;
        FetchResponse.PartitionData data = result.Data;
        bool hasRecords = data.Records is { Length: > 0 };
        bool hasChanged = hasRecords || data.ErrorCode != 0 || result.Diverges || data.PreferredReadReplica >= 0
            || data.HighWatermark != item.SentHighWatermark.Value || data.LogStartOffset != item.SentLogStart.Value;
        if (data.ErrorCode == 0)
        {
            item.SentHighWatermark = new KafkaOffset(data.HighWatermark);
            item.SentLogStart = new KafkaOffset(data.LogStartOffset);
        }

        if (hasRecords) scope.Session!.MoveToEnd(item);
        return hasChanged;
    }

    private void Add(FetchResponse response, FetchResult result)
    {
        if (result.FollowerPolicy is { } policy) services.Metrics.FollowerRead(policy);
        FetchKey key = result.Item.Key;
        List<FetchResponse.FetchableTopicResponse> topics = response.Responses;
        if (topics.Count == 0 || topics[^1].TopicId != key.Id.Value || topics[^1].Topic != key.Name)
            topics.Add(new() { Topic = key.Name, TopicId = key.Id.Value });
        topics[^1].Partitions.Add(result.Data);
    }

    // KIP-951: a response that names another leader includes that leader's address.
    private void AddLeaders(FetchResponse response)
    {
        foreach (FetchResult result in _results)
        {
            if (result.Leader is not { } leader || response.NodeEndpoints.Exists(known => known.NodeId == leader.Id.Value)) continue;
            response.NodeEndpoints.Add(new() { NodeId = leader.Id.Value, Host = leader.Host, Port = leader.Port, Rack = leader.Rack });
        }
    }

    private sealed class TimerFired(FetchOperation operation) : IConnectionWork, IDeadLetterSuppression
    {
        public void Run()
        {
            operation._timer = null;
            operation.Run();
        }
    }
}
