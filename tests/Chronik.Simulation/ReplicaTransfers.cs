using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Simulation;

/// <summary>The snapshots that a replica sends and receives, with their faults.</summary>
internal sealed class ReplicaTransfers(ReplicaHost host)
{
    private readonly List<SnapshotTransferHost> _transfers = [];

    /// <summary>Records from snapshots so far.</summary>
    public long RecordsReceived { get; private set; }

    public void Receive(int from, SnapshotMessage message)
    {
        if (host.HasEnded) return;
        message.Payload.Retain(); // The replica releases its own reference.
        host.Input(() => host.Replica.Receive(message with { From = new NodeId(from) }));
    }

    public void Take(ISnapshotEvent what)
    {
        if (host.HasEnded)
        {
            what.Release();
            return;
        }

        if (what is SnapshotOutdated outdated && outdated.CanStartEmpty(host.Core))
        {
            host.Node.Hosted.Refill(host.Index, outdated.Reason);
            return;
        }

        long end = host.Log.NextOffset.Value;
        host.Input(() => host.Replica.Receive(what));
        if (what is SnapshotBatches) RecordsReceived += host.Log.NextOffset.Value - end;
    }

    public bool Send(NodeId to, SnapshotMessage message)
    {
        if (message.Part == SnapshotPart.Batches && host.Sim.ChunksToFlip > 0)
        {
            byte[] damaged = message.Payload.Span.ToArray();
            damaged[host.Sim.Random.Next(damaged.Length)] ^= (byte)(1 << (host.Sim.ChunksToFlip-- % 8));
            message = message with { Payload = host.Sim.Rent(damaged) };
        }
        else
        {
            host.Sim.Hold(message.Payload);
        }

        host.Node.Contacts.Send(new Envelope { From = host.Node.Id, To = to.Value, Group = host.Index, Snapshot = message });
        return host.Node.Contacts.IsAlive(to);
    }

    public SnapshotTransferHost Begin(Func<ISnapshotEffects, SnapshotEndpoint> make)
    {
        SnapshotTransferHost transfer = new(host, make);
        _transfers.Add(transfer);
        return transfer;
    }

    public void End()
    {
        foreach (SnapshotTransferHost transfer in _transfers.ToArray()) transfer.Stop();
    }
}
