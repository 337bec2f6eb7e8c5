using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// The senders of a partition during one leadership: one for its schedule, and one for each share group with dead records. So a target
/// that refuses holds up no other. They act only in <see cref="Run"/>, never inside a step of the Raft core.
/// </summary>
/// <remarks>
/// A schedule is the partition's records that wait for their due time. A record is dead if a share group has given it up and owes it a dead
/// letter. A delivery is open while it may not have reached its target. A sender's name is its share group's id, or
/// <c>DeliveryChange.Schedule</c>.
/// </remarks>
internal sealed class DeliverySenders(
    GroupContext group, StateMachine machine, Func<ShareDelivery> shares, Action<string> reportDamage, IStepper raft)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan UnreadablePause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LongestTimer = TimeSpan.FromSeconds(10); // Timers do not notice when the clock is set.

    private readonly Dictionary<string, DeliverySender> _senders = [];
    private ShareStates? _seenShares;
    private (KafkaOffset Start, KafkaOffset End) _seenLog;
    private DeliveryBacklog _reportedBacklog;
    private string? _failure;
    private bool _isRunRequested;

    public Term Term { get; } = group.Core.Term;

    /// <summary>Null for a topic without schedule.target.</summary>
    public Schedule? Schedule { get; } = group.Config.Schedule is null ? null : new Schedule(group, machine);

    private bool MayPropose => !group.Core.IsHandingOver && !machine.HasShortage && !machine.IsAhead && !machine.IsRestoring;

    private (KafkaOffset, KafkaOffset) Log => (machine.LogStartOffset, machine.Log.NextOffset);

    public static bool AreNeeded(GroupContext group, StateMachine machine) =>
        group.Config.Schedule is not null || !machine.Shares.GroupsWithDeadRecords.IsEmpty || !machine.Deliveries.Open.IsEmpty;

    /// <summary>Called after each step.</summary>
    public void AfterStep()
    {
        bool hasWork = _seenShares != machine.Shares || (Schedule is not null && _seenLog != Log);
        foreach (DeliverySender sender in _senders.Values) hasWork |= sender.IsReadyToSend && MayPropose;
        if (hasWork) RunSoon();
    }

    public void RunSoon()
    {
        if (!_isRunRequested) group.Effects.Schedule(ReplicaTask.DeliverRecords);
        _isRunRequested = true;
    }

    public void Run()
    {
        _isRunRequested = false;
        _seenShares = machine.Shares;
        _seenLog = Log;
        TimeSpan? nextRunIn = RetryPause;
        string? newDamage = null;
        try
        {
            if (MayPropose) nextRunIn = RunSenders();
            _failure = null;
        }
        catch (StorageException failure) when (failure.IsDamage || failure.IsShortage)
        {
            if (failure.IsDamage && _failure is null) newDamage = failure.Message;
            _failure = failure.Message;
        }
        catch (UnreadableRecordsException failure)
        {
            if (_failure is null) group.Effects.Log($"{group.Name}: scheduled records and dead letters wait: {failure.Message}");
            _failure = failure.Message;
            nextRunIn = UnreadablePause;
        }

        if (nextRunIn is { } delay) group.Effects.Schedule(ReplicaTask.DeliverRecords, delay < LongestTimer ? delay : LongestTimer);
        ReportBacklog(DeliveryBacklog.Of(Describe(maxRecords: 0)));
        if (newDamage is not null) reportDamage(newDamage);
    }

    public void OnDeliverySent(Delivery delivery, KafkaError error, string? message)
    {
        foreach (DeliverySender sender in _senders.Values) sender.OnDeliverySent(delivery, error, message);
        RunSoon();
    }

    /// <summary>Leaves out a schedule that is still being counted, so that it does not seem empty.</summary>
    public IReadOnlyList<SenderStatus> Describe(int maxRecords)
    {
        List<SenderStatus> statuses = [];
        foreach ((string name, DeliverySender sender) in _senders)
        {
            if (name != DeliveryChange.Schedule)
            {
                statuses.Add(new SenderStatus(name, sender.Waiting, _failure ?? sender.Problem, []));
                continue;
            }

            SenderStatus status = new(name, sender.Waiting, _failure ?? Schedule!.Problem ?? sender.Problem, Schedule!.Next(maxRecords));
            if (status.Problem is not null || Schedule.HasCounted) statuses.Add(status);
        }

        return [.. statuses];
    }

    /// <summary>
    /// Finds the waiting records with these ids; null without a schedule. If the schedule is still reading its log, this first runs the
    /// senders, which reads more of the log and may set <c>_failure</c>.
    /// </summary>
    public FoundIds? FindIds(IReadOnlyList<KeyId> ids)
    {
        if (Schedule is { IsReading: true } && _failure is null) Run();
        try
        {
            return _failure is null ? Schedule?.FindIds(ids) : new([], _failure);
        }
        catch (StorageException failure) when (failure.IsDamage || failure.IsShortage)
        {
            return new([], failure.Message);
        }
    }

    public void End()
    {
        Schedule?.End();
        ReportBacklog(default);
    }

    /// <summary>Returns the time until a sender must run again; null if none needs a timer.</summary>
    private TimeSpan? RunSenders()
    {
        foreach (string name in machine.Shares.GroupsWithDeadRecords.Concat(machine.Deliveries.Open.Keys)) EnsureSender(name);
        if (Schedule is not null) EnsureSender(DeliveryChange.Schedule);
        if (Schedule?.ReadMore() == true) RunSoon();
        TimeSpan? nextRunIn = null;
        foreach ((string name, DeliverySender sender) in _senders)
        {
            if (sender.Run() is { } delay && (nextRunIn is null || delay <= nextRunIn)) nextRunIn = delay;
            bool isOfDeletedGroup = name != DeliveryChange.Schedule && machine.Shares.Find(name) is null;
            if (isOfDeletedGroup && sender.IsIdle && !machine.Deliveries.Open.ContainsKey(name)) _senders.Remove(name);
        }

        return nextRunIn;
    }

    private void EnsureSender(string name)
    {
        if (_senders.ContainsKey(name)) return;
        IDeliverySource source = name == DeliveryChange.Schedule ? Schedule! : new DeadLetters(group, machine, shares(), name);
        Delivery? open = group.Has(ReplicaFault.ForgetOpenDelivery) ? null : machine.Deliveries.Open.GetValueOrDefault(name);
        _senders[name] = new DeliverySender(group, raft, name, source, open);
    }

    private void ReportBacklog(DeliveryBacklog backlog)
    {
        group.Node.Meters.BacklogChanged(_reportedBacklog, backlog);
        _reportedBacklog = backlog;
    }
}

/// <summary>The records that wait in a partition, and its senders with a problem.</summary>
internal readonly record struct DeliveryBacklog(long Scheduled, long Letters, int Blocked)
{
    public static DeliveryBacklog Of(IReadOnlyList<SenderStatus> all) => new(
        all.Where(status => status.GroupId == DeliveryChange.Schedule).Sum(status => status.Waiting),
        all.Where(status => status.GroupId != DeliveryChange.Schedule).Sum(status => status.Waiting),
        all.Count(status => status.Problem is not null));
}
