using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>/user/chronik/isr: records the in-sync replicas of the partitions that this node leads in the metadata.</summary>
/// <remarks>
/// <code>
///   isr of each partition - IsrUpdate, IsrEnded ->|          |
///   replicas with a move -- IsrUpdate (a claim) ->|          |
///   controller ------------ MetadataIsrChanged -->| reporter |-- ChangeIsr --> the controller, wherever it is
///   own timer ------------- Send ---------------->|          |
///   the controller -------- Sent ---------------->|          |
/// </code>
/// When a node dies, thousands of partitions lose a replica at once. So the reporter gathers changes for a moment and sends them in a few
/// commands, one after the other. It repeats a failed change until the metadata have it, the partition's leader reports another one, or
/// this node no longer leads the partition. While the cluster's feature level has no such records, the reporter sends and keeps nothing.
/// After a restart it checks every partition that this node leads.
/// A claim is an update whose leader epoch must be recorded even if the in-sync replicas have not changed.
/// </remarks>
internal sealed class IsrReporter : ReceiveActor, IWithTimers
{
    public const string Name = "isr";

    /// <summary>Limits a command to some tens of kilobytes and a few milliseconds of the controller's time.</summary>
    private const int PartitionsPerCommand = 500;

    // A dead node drops out of the in-sync replicas of all its partitions at nearly the same time, so a short delay is enough.
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeContext _node;
    private readonly LocalPartitions _partitions;
    private readonly Func<MetadataCommand, TimeSpan, Task<IReadOnlyList<ItemResult>>> _submit;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly IActorRef _self = Context.Self;
    private readonly Dictionary<PartitionId, IsrUpdate> _pending = [];
    private bool _isSending;
    private bool _hasFailed; // Since the last success; a failure is logged once.

    /// <param name="submit">Sends a command to the controller.</param>
    public IsrReporter(
        NodeContext node, LocalPartitions partitions, Func<MetadataCommand, TimeSpan, Task<IReadOnlyList<ItemResult>>> submit)
    {
        _node = node;
        _partitions = partitions;
        _submit = submit;
        Receive<IsrUpdate>(UpdatePending);
        Receive<IsrEnded>(ended =>
        {
            if (_pending.TryGetValue(ended.Group, out IsrUpdate? pending) && pending.Epoch == ended.Epoch) _pending.Remove(ended.Group);
        });
        Receive<MetadataIsrChanged>(CompareWithMetadata);
        Receive<Send>(_ => SendSome());
        Receive<Sent>(OnCommandEnded);
        Context.System.EventStream.Subscribe(_self, typeof(IsrUpdate));
        Context.System.EventStream.Subscribe(_self, typeof(IsrEnded));
        Context.System.EventStream.Subscribe(_self, typeof(MetadataIsrChanged));
        _self.Tell(MetadataIsrChanged.Anything);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private void UpdatePending(IsrUpdate update)
    {
        IsrUpdate? old = _pending.GetValueOrDefault(update.Group);
        if (old is { IsClaim: true } && old.Epoch == update.Epoch) update = update with { IsClaim = true };
        if (!NeedsRecording(update))
        {
            if (old is null || old.Epoch.Value > update.Epoch.Value) return;

            // A command on its way may still change the metadata; then this state must be reported after all.
            if (_isSending) _pending[update.Group] = update;
            else _pending.Remove(update.Group);
            return;
        }

        _pending[update.Group] = update;
        SendAfter(BatchDelay);
    }

    /// <summary>
    /// Reports partitions whose leader is here and whose in-sync replicas differ in the metadata. That happens when an earlier leader's
    /// report came late, or when the metadata log was read again from the start.
    /// </summary>
    private void CompareWithMetadata(MetadataIsrChanged changed)
    {
        IEnumerable<Partition?> partitions = changed.Groups.IsDefault ? _partitions.All : changed.Groups.Select(_partitions.Find);
        foreach (Partition? partition in partitions)
        {
            if (partition?.PublishedView is not { IsLeader: true, Failure: null } view) continue;
            IsrUpdate update = new(partition.Id, view.Epoch, [.. view.Isr]);
            if (!_pending.TryGetValue(update.Group, out IsrUpdate? pending) || pending.Epoch.Value < update.Epoch.Value)
                UpdatePending(update);
        }
    }

    /// <summary>Returns whether the metadata lack the update.</summary>
    private bool NeedsRecording(IsrUpdate update)
    {
        if (_node.Metadata.Image.Find(update.Group) is not { } partition) return false;
        if (update.Epoch.Value < partition.IsrEpoch.Value) return false;
        if (update.IsClaim && update.Epoch.Value > partition.IsrEpoch.Value) return true;
        return !partition.Replicas.Where(replica => update.Isr.Contains(replica)).SequenceEqual(partition.Isr);
    }

    private void SendAfter(TimeSpan delay)
    {
        if (!_isSending && !Timers.IsTimerActive(nameof(Send))) Timers.StartSingleTimer(nameof(Send), Send.Instance, delay);
    }

    private void SendSome()
    {
        foreach (IsrUpdate stale in _pending.Values.Where(pending => !NeedsRecording(pending)).ToList())
            _pending.Remove(stale.Group);
        if (_isSending || _pending.Count == 0) return;
        _isSending = true;
        ImmutableArray<IsrUpdate> sent = [.. _pending.Values.Take(PartitionsPerCommand)];
        ChangeIsr command = new(
            _node.Self, [.. sent.Select(update => new PartitionIsr(update.Group.Topic, update.Group.Partition, update.Epoch, update.Isr))]);
        _submit(command, CommandTimeout).ContinueWith(
            answered => _self.Tell(
                answered.IsCompletedSuccessfully
                    ? new Sent(sent, answered.Result, null)
                    : new Sent(sent, [], answered.Exception?.GetBaseException().Message ?? "the command was cancelled"),
                ActorRefs.NoSender),
            TaskScheduler.Default);
    }

    private void OnCommandEnded(Sent sent)
    {
        _isSending = false;
        if (sent.Failure is { } failure && !_hasFailed)
            _logger.Warning(
                "the in-sync replicas of {0} partitions are not recorded yet, and are sent again: {1}", _pending.Count, failure);
        _hasFailed = sent.Failure is not null;
        for (int i = 0; i < sent.Results.Count; i++)
        {
            IsrUpdate update = sent.Updates[i];
            if (sent.Results[i].Error != KafkaError.None) _logger.Debug("{0}: {1}", update.Group, sent.Results[i].Message);

            // A refused update is not repeated either: its partition was deleted or has a new leader. A newer update stays pending.
            if (_pending.TryGetValue(update.Group, out IsrUpdate? pending) && ReferenceEquals(pending, update))
                _pending.Remove(update.Group);
        }

        if (_pending.Count > 0) SendAfter(_hasFailed ? RetryDelay : TimeSpan.Zero);
    }

    private sealed class Send
    {
        public static readonly Send Instance = new();
    }

    private sealed record Sent(ImmutableArray<IsrUpdate> Updates, IReadOnlyList<ItemResult> Results, string? Failure);
}

/// <summary>Published on the event stream when the in-sync replicas in the metadata have changed.</summary>
/// <param name="Groups">The partitions; default when they are not known.</param>
internal sealed record MetadataIsrChanged(ImmutableArray<PartitionId> Groups)
{
    public static readonly MetadataIsrChanged Anything = new(default(ImmutableArray<PartitionId>));
}
