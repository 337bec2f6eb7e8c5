using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Fetch;

/// <summary>
/// One fetch, from its start to its answer. Reads the available records. If the client wants more, waits for a partition's high watermark,
/// the confirmation of a follower read, or the timeout, and reads again.
/// </summary>
/// <remarks>Runs on its connection's thread. Only <see cref="Wake"/> is called on others, and just posts a message.</remarks>
internal sealed class FetchOperation(
    GatewayServices services, FetchRequest body, Request request, List<FetchItem> items, FetchSession? session, bool isIncremental,
    RequestAccess<FetchResponse>? access)
    : IFetchWaiter, IConnectionWork, IDisposable, IDeadLetterSuppression
{
    public const sbyte ReadCommitted = 1;
    public const short FirstVersionWithTopicIds = 13;

    private readonly bool[]? _denied = access is null ? null : FetchAuthorization.FindDenied(access, body, items);
    private readonly List<FetchReading> _readings = new(items.Count);
    private FetchReader? _reader;
    private ICancelable? _timer;
    private TimeSpan _timerDue;
    private int _woken;
    private bool _isWaiting;
    private bool _over;

    public GatewayServices Services => services;

    public FetchRequest Body => body;

    public Request Request => request;

    public List<FetchItem> Items => items;

    public long StartedAt { get; } = services.Time.GetTimestamp();

    private FetchReader Reader => _reader ??= new FetchReader(this);

    /// <summary>Whether the client may not read a partition.</summary>
    /// <param name="place">The index in <see cref="Items"/>.</param>
    public bool IsDenied(int place) => _denied?[place] == true;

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
        if (_over) return;
        Interlocked.Exchange(ref _woken, 0); // Reset first: a wake-up from now on needs another look.
        StopWaiting();
        TryAnswer();
    }

    public void Dispose() => End();

    private bool TryAnswer()
    {
        _readings.Clear();
        Reader.ReadAll(_readings);
        if (Reader.IsForwarding)
        {
            // The link wakes this fetch when the leader has answered or was lost.
            foreach (FetchReading reading in _readings) reading.Data.Records?.Dispose();
            return false;
        }

        TimeSpan left = MaxWait() - services.Time.GetElapsedTime(StartedAt);
        if (left > TimeSpan.Zero)
        {
            Wait(left);
            return false;
        }

        // If this fetch has waited for the full time, the next one must not: the partition may have no leader.
        bool isAll = services.Time.GetElapsedTime(StartedAt) >= services.Limits.FollowerFetchWait;
        request.Connection.LeftUnsettled = isAll ? null : Reader.Unsettled;
        End();
        request.Complete(request.Connection.Quota.MaySend(request, Reader.Bytes) ? Respond() : RespondWithPause());
        return true;
    }

    // The client asks again after its pause, then also for a session: it takes no session from an answer without partitions.
    private FetchResponse RespondWithPause()
    {
        foreach (FetchReading reading in _readings) reading.Data.Records?.Dispose();
        if (session is null || isIncremental) return new FetchResponse { SessionId = session?.Id ?? 0 };
        services.Sessions.Close(session.Id);
        return new FetchResponse();
    }

    // How long after its start the fetch is answered with the records found now. A pending confirmation is worth a wait beyond the client's
    // limit: it takes one round trip, and without it some partitions would never return records.
    private TimeSpan MaxWait()
    {
        TimeSpan asked = TimeSpan.FromMilliseconds(Math.Max(0, body.MaxWaitMs));
        TimeSpan bound = services.Limits.FollowerFetchWait;
        bool isEnough = Reader.MustAnswer || Reader.Bytes >= body.MinBytes;
        TimeSpan wait = isEnough ? TimeSpan.Zero : Reader.Follows && asked > bound ? bound : asked;
        if (Reader.Unsettled is null) return wait;
        TimeSpan grace = services.Limits.FollowerFetchGrace;
        bool isStarving = request.Connection.LeftUnsettled is { } left && Reader.Unsettled.Overlaps(left);
        if (isStarving || (!Reader.MustAnswer && Reader.Bytes == 0) || grace > bound) grace = bound;
        return grace > wait ? grace : wait;
    }

    // Wakes this fetch when a partition has more than was just read; at once if it has more already.
    private void Wait(TimeSpan left)
    {
        _isWaiting = true;
        foreach (FetchReading reading in _readings)
        {
            reading.Data.Records?.Dispose();
            reading.Partition?.Waiters.Add(this, reading.HighWatermark);
        }

        TimeSpan due = services.Time.GetElapsedTime(StartedAt) + left;
        if (_timer is not null && _timerDue <= due) return;
        _timer?.Cancel();
        _timerDue = due;
        TimeSpan later = TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds));
        _timer = services.Scheduler.ScheduleTellOnceCancelable(
            later, request.Connection.Actor, new TimeIsUp(this), ActorRefs.NoSender);
    }

    private void StopWaiting()
    {
        if (!_isWaiting) return;
        _isWaiting = false;
        foreach (FetchReading reading in _readings) reading.Partition?.Waiters.Remove(this);
    }

    private void End()
    {
        _over = true;
        StopWaiting();
        _timer?.Cancel();
        _timer = null;
        request.Operation = null;
    }

    private FetchResponse Respond()
    {
        foreach (FetchReading reading in _readings) services.Metrics.Fetched(reading.Data.ErrorCode);
        FetchResponse response = new() { SessionId = session?.Id ?? 0 };
        if (session is null)
        {
            foreach (FetchReading reading in _readings) Add(response, reading);
        }
        else
        {
            lock (session.Gate)
            {
                foreach (FetchReading reading in _readings)
                    if (IsNews(reading) || !isIncremental) Add(response, reading);
            }
        }

        AddLeaders(response);
        return response;
    }

    // In a session, partitions without news are left out of the response.
    private bool IsNews(FetchReading reading)
    {
        if (reading.IsUnsettled) return false;
        FetchItem item = reading.Item;
        FetchResponse.PartitionData data = reading.Data;
        bool hasRecords = data.Records is { Length: > 0 };
        bool isNews = hasRecords || data.ErrorCode != 0 || reading.Diverges || data.PreferredReadReplica >= 0
            || data.HighWatermark != item.ToldHighWatermark.Value || data.LogStartOffset != item.ToldLogStart.Value;
        if (data.ErrorCode == 0)
        {
            item.ToldHighWatermark = new KafkaOffset(data.HighWatermark);
            item.ToldLogStart = new KafkaOffset(data.LogStartOffset);
        }

        if (hasRecords) session!.MoveToEnd(item);
        return isNews;
    }

    private void Add(FetchResponse response, FetchReading reading)
    {
        if (reading.FollowsBy is { } policy) services.Metrics.FollowerRead(policy);
        FetchKey key = reading.Item.Key;
        List<FetchResponse.FetchableTopicResponse> topics = response.Responses;
        if (topics.Count == 0 || topics[^1].TopicId != key.Id.Value || topics[^1].Topic != key.Name)
            topics.Add(new() { Topic = key.Name, TopicId = key.Id.Value });
        topics[^1].Partitions.Add(reading.Data);
    }

    // KIP-951: a response that names another leader includes that leader's address.
    private void AddLeaders(FetchResponse response)
    {
        foreach (FetchReading reading in _readings)
        {
            if (reading.Leader is not { } leader || response.NodeEndpoints.Exists(known => known.NodeId == leader.Id.Value)) continue;
            response.NodeEndpoints.Add(new() { NodeId = leader.Id.Value, Host = leader.Host, Port = leader.Port, Rack = leader.Rack });
        }
    }

    private sealed class TimeIsUp(FetchOperation operation) : IConnectionWork, IDeadLetterSuppression
    {
        public void Run()
        {
            operation._timer = null;
            operation.Run();
        }
    }
}
