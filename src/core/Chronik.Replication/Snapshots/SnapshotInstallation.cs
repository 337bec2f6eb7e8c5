using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Installs the snapshot that this replica receives; one at a time. Committed entries are the same on all replicas, so this one keeps its
/// log and only gets the batches after its end. A <see cref="SnapshotReceiver"/> talks to the sender. This class appends the batches, then
/// makes the rest of the state durable and takes it over.
/// </summary>
/// <remarks>
/// Here, a transfer is the sending of one snapshot, and has a number. A reference is a counted reference to a pooled buffer.
/// </remarks>
internal sealed class SnapshotInstallation(
    GroupContext group, StateMachine machine, ViewPublisher view, HeldPayloads held, WriteBarrier writes, Checkpoints checkpoints,
    Applier applier, DamagedLog damage, IStepper raft)
{
    private readonly RaftCore _core = group.Core;
    private IncomingSnapshot? _receiving;

    public void Accept(SnapshotMessage offer)
    {
        if (_receiving is { } known && known.Is(offer.From, offer.Transfer))
        {
            known.Receiver.Tell(offer with { Payload = default });
            return;
        }

        if (checkpoints.IsInstalling) return; // The leader offers it again.
        if (offer.Point.Index <= _core.CommitIndex)
        {
            group.Effects.Send(offer.From, new SnapshotMessage
            {
                Group = group.Id,
                Part = SnapshotPart.Done,
                Transfer = offer.Transfer,
                Offset = machine.Log.NextOffset,
            });
            return;
        }

        machine.DeleteAhead(offer.Point.LogStartOffset); // Otherwise there may be no room for the snapshot.
        checkpoints.StartIfWanted();
        if (group.Node.RoomForSnapshot(group.Id) == 0) return; // The leader offers it again.
        group.Effects.Log(
            $"{group.Name}: node {offer.From} offers a snapshot up to offset {offer.Point.LogEnd}; "
            + $"this replica has everything up to {machine.Log.NextOffset}");
        _receiving?.Receiver.Stop(); // Another leader continues where this one stopped.
        SnapshotSource source = new(group.Name, group.Id, offer.From, offer.Transfer, machine.Log.NextOffset)
        {
            TombstonesTo = machine.Log.IsEmpty ? null : machine.Log.Cleaning.TombstonesTo,
        };
        _receiving = new IncomingSnapshot(offer.From, offer.Transfer, group.Effects.Receive(source));
    }

    /// <summary>Passes a message of the sender on, with its reference. False if the message belongs to no running transfer.</summary>
    public bool TryReceive(SnapshotMessage message)
    {
        if (_receiving is not { } receiving || !receiving.Is(message.From, message.Transfer)) return false;
        receiving.Receiver.Tell(message);
        return true;
    }

    /// <summary>Appends received batches. They are checked already.</summary>
    public void Append(SnapshotBatches batches)
    {
        try
        {
            SnapshotMessage message = batches.Message;
            if (Expected(message.From, message.Transfer) is not { } receiving) return;
            if (!TryAppend(message, batches.TombstonesTo))
            {
                string reason = $"the batches at offset {message.Offset} cannot follow {machine.Log.NextOffset}, where the log ends";
                receiving.Receiver.Tell(new SnapshotRejected(reason));
                return;
            }

            receiving.Receiver.Tell(new SnapshotAppended(machine.Log.NextOffset));
            checkpoints.CountSnapshotBytes(message.Payload.Length);
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            _receiving?.Receiver.Tell(new SnapshotRejected(shortage.Message)); // The leader offers the snapshot again.
        }
        finally
        {
            batches.Release();
        }
    }

    /// <summary>Called when all batches are here: makes the rest of the state durable with them.</summary>
    public void Install(SnapshotEnding ending)
    {
        if (Expected(ending.From, ending.Transfer) is not { } receiving) return;
        if (BeginInstall(ending.End, receiving) is { } reason) receiving.Receiver.Tell(new SnapshotRejected(reason));
    }

    /// <summary>Called when the transfer has ended without an installation.</summary>
    public void End(SnapshotReceived received)
    {
        if (Expected(received.From, received.Transfer) is not null) _receiving = null;
    }

    private IncomingSnapshot? Expected(NodeId from, long transfer) =>
        _receiving is { IsInstalling: false } receiving && receiving.Is(from, transfer) ? receiving : null;

    /// <summary>Appends the batches that the log lacks; false if they do not continue the log.</summary>
    private bool TryAppend(SnapshotMessage message, KafkaOffset tombstonesTo)
    {
        PooledBuffer? shortenedHole = null;
        try
        {
            return TryAppend(message, tombstonesTo, ref shortenedHole);
        }
        finally
        {
            shortenedHole?.Release();
        }
    }

    private bool TryAppend(SnapshotMessage message, KafkaOffset tombstonesTo, ref PooledBuffer? shortenedHole)
    {
        KafkaOffset next = machine.Log.NextOffset;
        KafkaOffset? restartAt = null;
        List<BufferSlice> batches = [];
        for (int at = 0; at < message.Payload.Length;)
        {
            RecordBatchView batch = new(message.Payload.Span[at..]);
            int size = (int)batch.Size;
            if (batch.NextOffset > next)
            {
                // The sender may have deleted records that this log lacks. Then the log begins again after the gap.
                bool isGap = batches.Count == 0 && batch.BaseOffset > next && batch.BaseOffset <= message.Point.LogStartOffset;
                bool logEndsInHole = batches.Count == 0 && batch.BaseOffset < next && batch.IsHole;
                if (batch.BaseOffset != next && !isGap && !logEndsInHole) return false;
                if (isGap) restartAt = batch.BaseOffset;
                if (logEndsInHole)
                {
                    // The sender has compacted its log, and this log ends within a larger hole there. Append the rest of that hole.
                    shortenedHole = group.Node.Buffers.Rent(EmptyBatch.Bytes);
                    EmptyBatch.WriteHole(shortenedHole.Span, next, batch.LastOffset, batch.LeaderEpoch);
                }

                next = batch.NextOffset;
                batches.Add(logEndsInHole
                    ? shortenedHole!.Slice(0, EmptyBatch.Bytes)
                    : new BufferSlice(message.Payload.Buffer, message.Payload.Start + at, size));
            }

            at += size;
        }

        if (restartAt is { } start) machine.Log.StartAnewAt(start);
        // Tell compaction that the next batches may lack tombstones below this offset.
        machine.Log.Compaction.GoOnWith(tombstonesTo);
        machine.AppendAhead(batches);
        view.Publish();
        return true;
    }

    /// <summary>Returns the reason if the snapshot cannot be installed, otherwise null.</summary>
    private string? BeginInstall(SnapshotEnd end, IncomingSnapshot receiving)
    {
        SnapshotPoint point = end.Point;
        if (point.Index <= _core.CommitIndex)
        {
            FinishWithoutInstalling(receiving); // Normal replication has reached the snapshot's index meanwhile.
            return null;
        }

        ProducerStates producers = new(group.Node.Limits.PartitionProducers);
        Membership? members;
        EpochHistory epochs;
        try
        {
            (members, epochs) = ReplicaState.Read(end.State, producers);
        }
        catch (Exception unreadable) when (unreadable is InvalidDataException or EndOfStreamException or InvariantViolationException)
        {
            return $"its state cannot be read: {unreadable.Message}";
        }

        if (members is null) return "its state names no members";
        PartitionLog log = machine.Log;
        new ReplacedRecords(group, machine).BeforeSnapshot(point, epochs);
        if (log.NextOffset < point.LogEnd)
        {
            if (point.LogStartOffset < point.LogEnd) return $"the batches from offset {log.NextOffset} to {point.LogEnd} are missing";
            log.StartAnewAt(point.LogEnd); // All batches in between were deleted.
        }

        // Under an earlier leader, this log came further than the snapshot. Those batches are committed, so their producers are added to
        // the state. If that leader has deleted some of them, their entries follow, and add the producers then.
        byte[] state = end.State;
        if (log.NextOffset > point.LogEnd)
        {
            try
            {
                KafkaOffset from = log.LogStartOffset > point.LogEnd ? log.LogStartOffset : point.LogEnd;
                machine.ObserveFrom(from, producers, ref epochs);
            }
            catch (StorageException failure) when (failure.IsDamage)
            {
                damage.Report(failure.Message); // Other replicas fill this one from the start, once it can be spared.
                return failure.Message;
            }

            state = ReplicaState.Rewrite(state, members, epochs, producers);
        }

        if (machine.Producers.Transactions.Aborted.Count > 0 && !group.Has(ReplicaFault.ForgetAborted))
        {
            // The sender has forgotten aborted transactions whose records it has compacted away. This log may still have such records.
            producers.AddAborted(machine.Producers);
            state = ReplicaState.Rewrite(state, members, epochs, producers);
        }

        log.DeleteBefore(point.LogStartOffset);
        receiving.Install = new SnapshotEnd(point, state);
        checkpoints.IsInstalling = true;
        raft.Step(RaftInput.Installing(point.Index, point.Term));
        receiving.AwaitedWrite = writes.LatestWrite;
        MakeDurable();
        return null;
    }

    /// <summary>Starts the checkpoint of the snapshot, once the disk has dropped the entries that contradict the snapshot.</summary>
    public void MakeDurable()
    {
        if (_receiving is not { Install: { } install } receiving || checkpoints.IsInProgress || checkpoints.IsWritingSnapshot) return;
        if (receiving.AwaitedWrite > writes.Durable && !group.Has(ReplicaFault.InstallAtOnce)) return;
        SnapshotPoint point = install.Point;
        if (point.Index <= _core.CommitIndex)
        {
            // The leader's entries were faster, and the log has grown: the producers of the snapshot no longer describe it.
            FinishWithoutInstalling(receiving);
            return;
        }

        checkpoints.IsWritingSnapshot = true;
        checkpoints.Write(point, install.State);
    }

    /// <summary>Called when the snapshot is durable, or when the disk had no space for it.</summary>
    public void OnCheckpointEnded(bool isShort)
    {
        IncomingSnapshot receiving = _receiving!;
        checkpoints.IsWritingSnapshot = false;
        if (isShort)
        {
            applier.RetryLater();
            return;
        }

        _receiving = null;
        checkpoints.IsInstalling = false;
        SnapshotEnd snapshot = receiving.Install!;
        SnapshotPoint point = snapshot.Point;

        // Entries may have been committed meanwhile, but none was applied.
        Invariant.Require(point.Index > _core.AppliedIndex);
        Membership members = machine.Install(snapshot);
        held.ReleaseThrough(point.Index);
        raft.Step(RaftInput.Installed(point.Index, point.Term, point.NextOffset, members));
        view.Publish();
        group.Effects.Log($"{group.Name}: the snapshot of node {receiving.From} is complete, up to offset {machine.Log.NextOffset}");
        receiving.Receiver.Tell(SnapshotIsDurable.Instance);
    }

    private void FinishWithoutInstalling(IncomingSnapshot receiving)
    {
        _receiving = null;
        checkpoints.IsInstalling = false;
        receiving.Receiver.Tell(SnapshotIsDurable.Instance);
    }

    private sealed class IncomingSnapshot(NodeId from, long transfer, ISnapshotTransfer receiver)
    {
        public NodeId From { get; } = from;

        public ISnapshotTransfer Receiver { get; } = receiver;

        /// <summary>Set once everything has arrived.</summary>
        public SnapshotEnd? Install { get; set; }

        /// <summary>The number of the WAL write that must be durable before the snapshot's checkpoint begins.</summary>
        public ulong AwaitedWrite { get; set; }

        public bool IsInstalling => Install is not null;

        public bool Is(NodeId node, long number) => node == From && number == transfer;
    }
}
