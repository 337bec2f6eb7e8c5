using Akka.Actor;
using Akka.Event;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Hosting;

/// <summary>
/// A group member: reads its partitions, and commits acknowledged offsets. A subclass delivers the records, and fetches when
/// it needs more. A rebalance may change the partitions at any time.
/// </summary>
internal abstract class GroupActor : ReceiveActor, IWithTimers
{
    private const string CannotRead = "{0} cannot be read at the moment, trying again: {1}";
    protected const string NotAcknowledged = "the record was not acknowledged";
    protected const int AckWarningTicks = 60; // In ticks of CommitInterval, which are seconds.

    private static readonly TimeSpan CommitInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(3);
    protected static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Dictionary<int, long> _done = []; // The next offset to commit, by partition.
    private readonly Dictionary<int, long> _committed = [];
    private Dictionary<int, long> _next = []; // The next offset to read, by partition.
    private Task<SubscriptionMember> _joining = null!;
    private SubscriptionMember? _member;
    private Task _committing = Task.CompletedTask;
    private TopicFetcher? _fetcher;
    private bool _isFetching; // Also during the pause after an error.

    protected GroupActor(string topic, string group)
    {
        Topic = topic;
        Group = group;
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
            Log.Warning("{0}: lost the coordinator of the group {1}, joining again: {2}", Topic, Group, lost.Reason);
            _member?.Dispose();
            _member = null;
            IsJoining = true;
            Timers.StartSingleTimer(nameof(JoinLater), new JoinLater(), Pause);
        });
        Receive<JoinLater>(_ => Join());
        Receive<CommitTick>(_ =>
        {
            if (!IsJoining && _committing.IsCompleted) _committing = CommitAndHeartbeatAsync(_member!, Uncommitted());
            OnTick();
        });
        Receive<Fetched>(answer => answer.Assignment == Assignment, answer =>
        {
            if (answer.Leader.Problem is { } problem) Log.Warning(CannotRead, Topic, problem);
            bool isWhole = true;
            foreach (FetchResponse.PartitionData partition in answer.Leader.Partitions) isWhole &= Take(partition);
            if (isWhole || Ready.Count > 0) EndFetch();
            else FetchLater();
        });
        Receive<FetchFailed>(failure => failure.Assignment == Assignment, failure =>
        {
            Log.Warning(CannotRead, Topic, failure.Reason);
            CloseFetcher();
            FetchLater();
        });
        Receive<FetchAgain>(again => again.Assignment == Assignment, _ => EndFetch());
        Receive<IAssignmentMessage>(_ => { });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected ILoggingAdapter Log { get; } = Context.GetLogger();

    protected IActorCluster Cluster { get; } = IActorCluster.Of(Context.System);

    protected RecordFormat Format { get; } = new(Context.System);

    protected string Topic { get; }

    protected string Group { get; }

    /// <summary>The records that are fetched, and not yet delivered.</summary>
    protected Queue<ReadRecord> Ready { get; } = new();

    protected bool IsJoining { get; private set; } = true;

    /// <summary>Changes with each rebalance, so that answers from before it are ignored.</summary>
    protected int Assignment { get; private set; }

    /// <summary>Delivers or fetches records, if the receiver can take any.</summary>
    protected abstract void Continue();

    /// <summary>The offset after the last record that is delivered, but not done; 0 if there is none.</summary>
    protected abstract long OffsetAfterInFlight(int partition);

    protected abstract void OnTick();

    protected virtual void OnRevoked(int partition)
    {
    }

    /// <summary>Lets the next commit include this record and all before it.</summary>
    protected void MarkDone(int partition, long offset)
    {
        if (_next.ContainsKey(partition)) _done[partition] = offset + 1;
    }

    protected override void PreStart()
    {
        Cluster.Subscriptions.Add(Self);
        Timers.StartPeriodicTimer(nameof(CommitTick), new CommitTick(), CommitInterval);
        Join();
    }

    protected override void PostStop()
    {
        CloseFetcher();
        Cluster.Subscriptions.Remove(Self, LeaveAsync(Uncommitted()));
    }

    // The name stays the same after a restart, so the member gets the same partitions again.
    private void Join()
    {
        string name = $"{Cluster.InstanceName}{Self.Path.ToStringWithoutAddress()}".Replace('/', '.').Replace('$', '_');
        Join(SubscriptionMember.JoinAsync(Cluster, Topic, Group, name));
    }

    // Reads nothing until it has joined, because other members may now read these partitions.
    private void Join(Task<SubscriptionMember> joining)
    {
        IsJoining = true;
        _joining = joining;
        joining.PipeTo(Self, failure: reason => new CoordinatorLost(reason.Message));
    }

    private KeyValuePair<int, long>[] Uncommitted() =>
        [.. _done.Where(one => !_committed.TryGetValue(one.Key, out long committed) || committed != one.Value)];

    // The group's committed offsets may be older than the records that this subscription has already read.
    private void Begin(IReadOnlyDictionary<int, long> positions)
    {
        IsJoining = false;
        Assignment++;
        Ready.Clear();
        CloseFetcher();
        _isFetching = false;
        foreach (int revoked in _next.Keys.Except(positions.Keys)) OnRevoked(revoked);
        _next = positions.ToDictionary(one => one.Key, one => Math.Max(one.Value, OffsetAfterDelivered(one.Key)));
        foreach (int gone in _done.Keys.Where(partition => !_next.ContainsKey(partition)).ToList()) _done.Remove(gone);
        _committed.Clear();
        Continue();
    }

    private long OffsetAfterDelivered(int partition) => Math.Max(_done.GetValueOrDefault(partition), OffsetAfterInFlight(partition));

    private void EndFetch()
    {
        _isFetching = false;
        Continue();
    }

    private void FetchLater() => Timers.StartSingleTimer(nameof(FetchAgain), new FetchAgain(Assignment), Pause);

    protected void Fetch()
    {
        if (_isFetching || _next.Count == 0) return;
        _isFetching = true;
        int assignment = Assignment;
        _fetcher ??= new TopicFetcher(Cluster, Topic);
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
                _next[number] = RecordReader.Read(partition, _next[number], Ready);
                return true;
            case KafkaError.OffsetOutOfRange:
                Log.Warning("{0}-{1} no longer has offset {2}: continuing with its oldest record", Topic, number, _next[number]);
                _next[number] = partition.LogStartOffset;
                return true;
            case var error:
                Log.Warning("{0}-{1} cannot be read at the moment: {2}", Topic, number, error);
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
            await LeaveWhenIdleAsync(done).WaitAsync(LeaveTimeout).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (done.Length > 0)
                Log.Error("{0}: the last acknowledged records could not be committed, and may be delivered again: {1}", Topic, e.Message);
        }
    }

    // Continues after the timeout, because a member that is still joining would keep its connection and its partitions.
    private async Task LeaveWhenIdleAsync(KeyValuePair<int, long>[] done)
    {
        using SubscriptionMember member = await _joining.ConfigureAwait(false);
        await _committing.ConfigureAwait(false);
        await member.LeaveAsync(done).ConfigureAwait(false);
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

    private sealed record Committed(KeyValuePair<int, long>[] Done, bool IsMember) : IDeadLetterSuppression;

    private sealed record CoordinatorLost(string Reason) : IDeadLetterSuppression;

    private sealed record JoinLater;

    private sealed record CommitTick;
}
