using Akka.Actor;
using Akka.Event;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Hosting;

/// <summary>
/// Reads the partitions that the consumer group assigns to it, and sends their records to its parent. Fetches again when all records of the
/// last answer are processed. A rebalance may change the partitions at any time.
/// </summary>
internal sealed class SubscriptionActor<T> : ReceiveActor, IWithTimers
    where T : class
{
    private const string CannotRead = "{0} cannot be read at the moment, trying again: {1}";
    private const int AckWarningTicks = 60; // In ticks of CommitInterval, which are seconds.

    private static readonly TimeSpan CommitInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorCluster _cluster = IActorCluster.Of(Context.System);
    private readonly string _topic;
    private readonly string _group;
    private readonly string? _deadLetterTopic;
    private readonly int _attempts;
    private readonly Queue<ReadRecord> _ready = new();
    private readonly Dictionary<int, long> _done = []; // The next offset to commit, by partition.
    private readonly Dictionary<int, long> _committed = [];
    private Dictionary<int, long> _next = []; // The next offset to read, by partition.
    private ReadRecord? _unacknowledged; // The record that the parent, or the dead-letter topic, has not acknowledged yet.
    private IActorRef? _deadLetters; // Writes to the dead-letter topic.
    private int _unacknowledgedSeconds; // How long the parent has had the record, in seconds.
    private Task<SubscriptionMember> _joining = null!;
    private SubscriptionMember? _member;
    private Task _committing = Task.CompletedTask;
    private TopicFetcher? _fetcher;
    private bool _isJoining = true;
    private int _assignment; // Changes with each rebalance, so that answers from before it are ignored.

    /// <param name="deadLetterTopic">Receives the records with which the parent has failed too often; null for none.</param>
    /// <param name="attempts">How many times the parent may fail with a record if there is a dead-letter topic.</param>
    public SubscriptionActor(string topic, string group, string? deadLetterTopic, int attempts)
    {
        _topic = topic;
        _group = group;
        _deadLetterTopic = deadLetterTopic;
        _attempts = attempts;
        Receive<SubscriptionMember>(member =>
        {
            _member = member;
            Begin(member.Positions);
        });
        Receive<Committed>(committed =>
        {
            if (!committed.IsMember)
            {
                Join(_member!.JoinAgainAsync(Uncommitted()));
                return;
            }

            foreach ((int partition, long offset) in committed.Done) _committed[partition] = offset;
        });
        Receive<CoordinatorLost>(lost =>
        {
            _log.Warning("{0}: lost the coordinator of the group {1}, joining again: {2}", _topic, _group, lost.Reason);
            _member?.Dispose();
            _member = null;
            _isJoining = true;
            Timers.StartSingleTimer(nameof(JoinLater), JoinLater.Instance, Pause);
        });
        Receive<JoinLater>(_ => Join());
        Receive<CommitTick>(_ =>
        {
            if (!_isJoining && _committing.IsCompleted) _committing = CommitAndHeartbeatAsync(_member!, Uncommitted());
            if (_unacknowledged is null || ++_unacknowledgedSeconds != AckWarningTicks) return;
            _log.Warning(
                "{0}-{1}: {2} has had the record at offset {3} for a minute. The next one comes when it answers with the record's Ack",
                _topic, _unacknowledged.Partition, Context.Parent.Path, _unacknowledged.Offset);
        });
        Receive<Fetched>(answer => answer.Assignment == _assignment, answer =>
        {
            if (answer.Leader.Problem is { } problem) _log.Warning(CannotRead, _topic, problem);
            bool isWhole = true;
            foreach (FetchResponse.PartitionData partition in answer.Leader.Partitions) isWhole &= Take(partition);
            if (isWhole || _ready.Count > 0) Continue();
            else FetchLater();
        });
        Receive<FetchFailed>(failure => failure.Assignment == _assignment, failure =>
        {
            _log.Warning(CannotRead, _topic, failure.Reason);
            CloseFetcher();
            FetchLater();
        });
        Receive<FetchAgain>(again => again.Assignment == _assignment, _ => Continue());
        Receive<Redeliver>(again => again.Assignment == _assignment && !_isJoining, _ => Deliver());
        Receive<IAssignmentMessage>(_ => { });
        Receive<Ack>(ack =>
        {
            if (_unacknowledged is { } record && record.Partition == ack.Partition && record.Offset == ack.Offset) End(record);
        });
        Receive<Produced>(_ => End(_unacknowledged!)); // The record is in the dead-letter topic.
        Receive<Status.Failure>(failure =>
        {
            _log.Error("{0} cannot be written at the moment, trying again: {1}", _deadLetterTopic, failure.Cause.Message);
            Timers.StartSingleTimer(nameof(RetryDeadLetter), RetryDeadLetter.Instance, Pause);
        });
        Receive<RetryDeadLetter>(_ => WriteDeadLetter(_unacknowledged!));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private FailedRecords Failures => _cluster.Subscriptions.Failures;

    protected override void PreStart()
    {
        _cluster.Subscriptions.Add(Self);
        Timers.StartPeriodicTimer(nameof(CommitTick), CommitTick.Instance, CommitInterval);
        Join();
    }

    protected override void PostStop()
    {
        CloseFetcher();
        if (_unacknowledged is not null) Failures.Add(_group, _topic, _unacknowledged);
        _cluster.Subscriptions.Remove(Self, LeaveAsync(Uncommitted()));
    }

    // The name stays the same after a restart, so the member gets the same partitions again.
    private void Join()
    {
        string name = $"{_cluster.InstanceName}{Self.Path.ToStringWithoutAddress()}".Replace('/', '.').Replace('$', '_');
        Join(SubscriptionMember.JoinAsync(_cluster, _topic, _group, name));
    }

    // Reads nothing until it has joined, because other members may now read these partitions.
    private void Join(Task<SubscriptionMember> joining)
    {
        _isJoining = true;
        _joining = joining;
        joining.PipeTo(Self, failure: reason => new CoordinatorLost(reason.Message));
    }

    private KeyValuePair<int, long>[] Uncommitted() =>
        [.. _done.Where(one => !_committed.TryGetValue(one.Key, out long committed) || committed != one.Value)];

    // The group's committed offsets may be older than the records that this subscription has already read.
    private void Begin(IReadOnlyDictionary<int, long> positions)
    {
        _isJoining = false;
        _assignment++;
        _ready.Clear();
        CloseFetcher();
        _next = positions.ToDictionary(one => one.Key, one => Math.Max(one.Value, OffsetAfterDelivered(one.Key)));
        foreach (int gone in _done.Keys.Where(partition => !_next.ContainsKey(partition)).ToList()) _done.Remove(gone);
        _committed.Clear();
        Continue();
    }

    private long OffsetAfterDelivered(int partition)
    {
        long acknowledged = _done.GetValueOrDefault(partition);
        return _unacknowledged?.Partition == partition ? Math.Max(acknowledged, _unacknowledged.Offset + 1) : acknowledged;
    }

    private void Continue()
    {
        if (_unacknowledged is not null || _isJoining) return;
        if (!_ready.TryPeek(out ReadRecord? next))
        {
            if (_next.Count > 0) Fetch();
            return;
        }

        int failures = Failures.CountOf(_group, _topic, next);
        if (failures == 0 || (_deadLetterTopic is not null && failures >= _attempts))
        {
            Deliver();
            return;
        }

        TimeSpan pause = FailedRecords.PauseAfter(failures);
        Timers.StartSingleTimer(nameof(Redeliver), new Redeliver(_assignment), pause);
        _log.Warning(
            "{0}-{1}: {2} failed {3} times with the record at offset {4}, and gets it again in {5} s",
            _topic, next.Partition, Context.Parent.Path, failures, next.Offset, pause.TotalSeconds);
    }

    private void Deliver()
    {
        ReadRecord record = _ready.Dequeue();
        _unacknowledged = record;
        _unacknowledgedSeconds = 0;
        object message = record.ToMessage<T>(_topic);
        bool mayTry = message is not Unreadable && Failures.CountOf(_group, _topic, record) < _attempts;
        if (mayTry || _deadLetterTopic is null)
        {
            Context.Parent.Tell(message);
            return;
        }

        string reason = message is Unreadable unreadable ? unreadable.Reason : $"{Context.Parent.Path} failed {_attempts} times with it";
        _log.Warning(
            "{0}-{1}: the record at offset {2} goes to {3}: {4}", _topic, record.Partition, record.Offset, _deadLetterTopic, reason);
        _unacknowledgedSeconds = AckWarningTicks; // Prevents the warning about a missing Ack.
        WriteDeadLetter(record);
    }

    private void WriteDeadLetter(ReadRecord record)
    {
        _deadLetters ??= Context.ActorOf(ChronikProducer<byte[]>.Props(_deadLetterTopic!));
        _deadLetters.Tell(FailedRecord.Of(_topic, record));
    }

    private void End(ReadRecord record)
    {
        _unacknowledged = null;
        Failures.Remove(_group, _topic, record);
        if (_next.ContainsKey(record.Partition)) _done[record.Partition] = record.Offset + 1;
        Continue();
    }

    private void FetchLater() => Timers.StartSingleTimer(nameof(FetchAgain), new FetchAgain(_assignment), Pause);

    private void Fetch()
    {
        int assignment = _assignment;
        _fetcher ??= new TopicFetcher(_cluster, _topic);
        _fetcher.FetchAsync(new Dictionary<int, long>(_next)).PipeTo(
            Self,
            success: response => new Fetched(response, assignment),
            failure: reason => new FetchFailed(reason.Message, assignment));
    }

    // Returns false if the partition cannot be read.
    private bool Take(FetchResponse.PartitionData partition)
    {
        int number = partition.PartitionIndex;
        switch ((KafkaError)partition.ErrorCode)
        {
            case KafkaError.None:
                _next[number] = RecordReader.Read(partition, _next[number], _ready);
                return true;
            case KafkaError.OffsetOutOfRange:
                _log.Warning("{0}-{1} no longer has offset {2}: continuing with its oldest record", _topic, number, _next[number]);
                _next[number] = partition.LogStartOffset;
                return true;
            case var error:
                _log.Warning("{0}-{1} cannot be read at the moment: {2}", _topic, number, error);
                return false;
        }
    }

    private Task CommitAndHeartbeatAsync(SubscriptionMember member, KeyValuePair<int, long>[] done)
    {
        Task<bool> committing = member.CommitAndHeartbeatAsync(done).WaitAsync(IActorCluster.AnswerTimeout);
        committing.PipeTo(
            Self, success: isMember => new Committed(done, isMember), failure: reason => new CoordinatorLost(reason.Message));
        return committing;
    }

    private async Task LeaveAsync(KeyValuePair<int, long>[] done)
    {
        try
        {
            await _committing.WaitAsync(Pause).ConfigureAwait(false);
            using SubscriptionMember member = await _joining.WaitAsync(Pause).ConfigureAwait(false);
            await member.LeaveAsync(done).WaitAsync(Pause).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (done.Length > 0)
                _log.Error("{0}: the last acknowledged records could not be committed, and may be delivered again: {1}", _topic, e.Message);
        }
    }

    private void CloseFetcher()
    {
        _fetcher?.Dispose();
        _fetcher = null;
    }

    /// <summary>
    /// A message that belongs to an assignment of partitions. It is ignored after the next rebalance, and is not logged as a dead letter.
    /// </summary>
    private interface IAssignmentMessage : IDeadLetterSuppression;

    private sealed record Fetched(LeaderAnswer Leader, int Assignment) : IAssignmentMessage;

    private sealed record FetchFailed(string Reason, int Assignment) : IAssignmentMessage;

    private sealed record FetchAgain(int Assignment) : IAssignmentMessage;

    private sealed record Redeliver(int Assignment) : IAssignmentMessage;

    private sealed record Committed(KeyValuePair<int, long>[] Done, bool IsMember) : IDeadLetterSuppression;

    private sealed record CoordinatorLost(string Reason) : IDeadLetterSuppression;

    private sealed class JoinLater
    {
        public static readonly JoinLater Instance = new();
    }

    private sealed class RetryDeadLetter
    {
        public static readonly RetryDeadLetter Instance = new();
    }

    private sealed class CommitTick
    {
        public static readonly CommitTick Instance = new();
    }
}
