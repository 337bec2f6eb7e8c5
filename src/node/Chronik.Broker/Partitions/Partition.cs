using System.Diagnostics;
using Akka.Actor;
using Chronik.Broker.Threads;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// The handle of a replica on this node: its published view, its waiting readers and its actor. Thread-safe. The handle stays valid after
/// the replica has gone; its view then serves nothing.
/// </summary>
internal sealed class Partition
{
    private readonly Lock _readsLock = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile PartitionView _view;
    private IActorRef? _readIndex;

    internal Partition(
        TopicPartition name, PartitionId partitionId, IActorRef replica, PartitionView view, LeaderLease? lease = null,
        ReplicaStatistics? statistics = null)
    {
        Name = name;
        Id = partitionId;
        Replica = replica;
        Lease = lease;
        Statistics = statistics ?? new ReplicaStatistics();
        EpochEnds = new EpochEnds(name.Partition);
        _view = view;
    }

    public TopicPartition Name { get; }

    public PartitionId Id { get; }

    public IActorRef Replica { get; }

    /// <summary>
    /// The replica's current view. It shows the replica as leader only while the leader's lease holds: without a majority's confirmation
    /// the replica may have been replaced, and its committed offset may be stale.
    /// </summary>
    public PartitionView View => WithLeaseChecked(_view);

    /// <summary>
    /// The view that the replica published last, without a check of the lease. The object stays the same until the replica publishes again.
    /// </summary>
    internal PartitionView PublishedView => _view;

    internal PartitionErasure Erasure => LazyInitializer.EnsureInitialized(ref field, () => new PartitionErasure());

    /// <summary>The lease within which this node may act as leader; null when it needs none.</summary>
    internal LeaderLease? Lease { get; }

    /// <summary>
    /// The end of a follower's log, as the follower last reported to the leader on this node. Unknown without such a report or leader, and
    /// when the follower's log is damaged or cannot be written: no reader is sent there then.
    /// </summary>
    public KafkaOffset EndOf(NodeId follower) => Statistics.EndOf(follower);

    /// <summary>The numbers of this replica that metrics and status pages show.</summary>
    internal ReplicaStatistics Statistics { get; }

    internal EpochEnds EpochEnds { get; }

    internal PartitionTraffic Traffic { get; init; } = new();

    /// <summary>How far this leader has restored the partition from an object store; null if it does not do that.</summary>
    internal RestoreStatus? Restore { get; set; }

    /// <summary>Delays deletions for the last attempt at a restore point; null before the first.</summary>
    internal DeletionPause? DeletionPause { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>True once a client or a coordinator has asked to delete records here.</summary>
    internal bool IsTrimmed { get; private set; }

    /// <summary>The timestamp of an importer's last request, or of this leader's beginning if that is later.</summary>
    internal long ImporterSeenAt { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = Stopwatch.GetTimestamp();

    public FetchWaiters Waiters { get; } = new();

    /// <summary>True once the replica's actor has stopped. It answers nothing after that, and its view stays as it is.</summary>
    internal bool HasStopped => _stopped.Task.IsCompleted;

    /// <summary>Sends a batch to the replica. Its sink always gets a result. Batches of one caller are appended in order.</summary>
    public void Append(AppendRequest request)
    {
        request.Batch.Retain();
        Replica.Tell(request, ActorRefs.NoSender);
    }

    /// <summary>Sends an input about a share group to the replica, which always answers. Inputs of one caller keep their order.</summary>
    public void Share(ShareInput input) => Replica.Tell(new ShareRequest(input), ActorRefs.NoSender);

    /// <summary>
    /// Starts a linearizable read, on a leader or a follower. <see cref="ReadIndexActor"/> calls the reader as soon as <see cref="View"/>
    /// holds everything that is committed now, or after <see cref="PartitionLimits.ReadIndexTimeout"/> without a leader's confirmation.
    /// Reads that arrive together share one round of messages.
    /// </summary>
    public void ConfirmRead(IReadSink reader)
    {
        ConfirmRead read = new(reader, Stopwatch.GetTimestamp());
        lock (_readsLock) (_readIndex ?? Replica).Tell(read, ActorRefs.NoSender);
    }

    /// <summary>As <see cref="ConfirmRead"/>. False if no leader has confirmed in time.</summary>
    internal Task<bool> ConfirmReadAsync()
    {
        Confirmation confirmation = new();
        ConfirmRead(confirmation);
        return confirmation.Task;
    }

    /// <summary>The replica's child that confirms reads; null if there is none. Once it is replaced, the former one gets no read.</summary>
    internal IActorRef? ReadIndex
    {
        set
        {
            lock (_readsLock) _readIndex = value;
        }
    }

    /// <summary>
    /// Reports damaged bytes in the log. If all other replicas are in sync, this one is dropped and filled again from them. Otherwise it
    /// keeps serving what can be read and logs the damage.
    /// </summary>
    /// <param name="reason">Names the damaged bytes and the fault.</param>
    public void ReportDamage(string reason) => Replica.Tell(new ReportDamage(reason), ActorRefs.NoSender);

    /// <summary>
    /// Makes every record before <paramref name="before"/> unreadable for good; <see cref="KafkaOffset.Unknown"/> stands for the high
    /// watermark (KIP-107). The task completes when the deletion would survive a crash.
    /// </summary>
    public async Task<DeleteRecordsResult> DeleteRecordsAsync(KafkaOffset before)
    {
        IsTrimmed = true;
        if (DeletionPause is { } pause) before = await pause.WaitAsync(this, before).ConfigureAwait(false);
        return await AskAsync<DeleteRecordsResult>(new DeleteRecords(before)).ConfigureAwait(false);
    }

    public Task<IReadOnlyList<ProducerSummary>> DescribeProducersAsync() =>
        AskAsync<IReadOnlyList<ProducerSummary>>(DescribeProducers.Instance);

    /// <summary>The scheduled records and dead letters that wait here; null unless this replica leads.</summary>
    internal async Task<IReadOnlyList<SenderStatus>?> DescribeSendersAsync(int maxRecords) =>
        (await AskAsync<SendersDescribed>(new DescribeSenders(maxRecords)).ConfigureAwait(false)).Senders;

    internal Task<FoundIds> FindIdsAsync(KeyId[] ids)
    {
        FindIds question = new(ids, new(TaskCreationOptions.RunContinuationsAsynchronously));
        Replica.Tell(question, ActorRefs.NoSender);
        return question.Answer.Task;
    }

    /// <summary>
    /// Returns the state of the partition's Raft group (DescribeQuorum, KIP-595). Only the leader knows the log ends of the other members.
    /// </summary>
    public Task<QuorumState> DescribeQuorumAsync() => AskAsync<QuorumState>(DescribeQuorum.Instance);

    /// <summary>Fails at once if the replica stops, because a caller such as the compactor serves all partitions with one thread.</summary>
    /// <exception cref="AskTimeoutException">The replica has not answered in time, or has stopped.</exception>
    internal async Task<TAnswer> AskAsync<TAnswer>(object question, CancellationToken cancellation = default)
    {
        Task<TAnswer> answer = Replica.Ask<TAnswer>(question, LocalAsk.Timeout, cancellation);
        await Task.WhenAny(answer, _stopped.Task).ConfigureAwait(false);
        if (answer.IsCompleted) return await answer.ConfigureAwait(false);
        answer.Abandon();
        throw new AskTimeoutException($"{Name} has stopped on this node");
    }

    internal void NoteImporter() => ImporterSeenAt = Stopwatch.GetTimestamp();

    /// <summary>The replica's actor calls this after its last answer.</summary>
    internal void OnStopped() => _stopped.SetResult();

    /// <summary>Returns the view as clients may see it now: without the leader's role once the lease has expired.</summary>
    /// <remarks>If the lease of a sleeping leader has ended, this also wakes the replica to renew it.</remarks>
    internal PartitionView WithLeaseChecked(PartitionView view)
    {
        if (!view.IsLeader || Lease is null or { IsValid: true }) return view;
        if (Lease.TakeWakeUp()) Replica.Tell(new TaskDue(ReplicaTask.RenewLease), ActorRefs.NoSender);
        return view with { IsLeader = false, Leader = NodeId.None };
    }

    /// <summary>Replaces the view and wakes the readers that it concerns.</summary>
    internal void Publish(PartitionView view)
    {
        PartitionView before = _view;
        if (view.IsLeader && !before.IsLeader) NoteImporter(); // The importer needs time to find the new leader.
        _view = view;
        bool hasNewState = view.IsLeader != before.IsLeader || view.Failure != before.Failure || view.IsAhead != before.IsAhead;
        if (hasNewState) Waiters.WakeAll(view.HighWatermark);
        else Waiters.Advance(view.HighWatermark);
    }

    private sealed class Confirmation : IReadSink
    {
        private readonly TaskCompletionSource<bool> _confirmed = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<bool> Task => _confirmed.Task;

        public void Confirmed(bool isCurrent) => _confirmed.TrySetResult(isCurrent);
    }
}
