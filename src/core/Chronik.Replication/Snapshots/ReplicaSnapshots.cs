using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Routes a replica's snapshot messages and events to its sending or its receiving side.</summary>
internal sealed class ReplicaSnapshots(GroupContext group, OutgoingSnapshots sending, SnapshotInstallation installation, DamagedLog damage)
{
    /// <summary>Handles a message of the other end, and takes over its reference.</summary>
    public void Receive(SnapshotMessage message)
    {
        switch (message.Part)
        {
            case SnapshotPart.Offer when group.Core.Role != RaftRole.Leader:
                installation.Accept(message);
                break;
            case SnapshotPart.Manifest or SnapshotPart.Batches or SnapshotPart.State when installation.TryReceive(message):
                return; // The receiver has taken over the reference.
            case SnapshotPart.Ask or SnapshotPart.Received or SnapshotPart.Done or SnapshotPart.Refused:
                sending.Receive(message);
                break;
        }

        message.Release();
    }

    /// <summary>Handles an event of a transfer, and takes over its references.</summary>
    public void Receive(ISnapshotEvent snapshotEvent)
    {
        switch (snapshotEvent)
        {
            case SnapshotEndRequested wanted:
                sending.ProvideEnd(wanted);
                break;
            case SnapshotSent sent:
                sending.End(sent);
                break;
            case SnapshotBatches batches:
                installation.Append(batches);
                break;
            case SnapshotEnding ending:
                installation.Install(ending);
                break;
            case SnapshotReceived received:
                installation.End(received);
                break;
            case SnapshotOutdated outdated when outdated.CanStartEmpty(group.Core):
                throw new StorageException(outdated.Reason) { IsDamage = true };
            case SnapshotOutdated outdated:
                damage.Report(outdated.Reason);
                break;
            case SnapshotDamaged damaged:
                damage.Report(damaged.Reason);
                break;
        }
    }
}
