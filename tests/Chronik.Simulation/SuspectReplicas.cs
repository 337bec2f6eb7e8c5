using Chronik.Broker.Partitions;
using Chronik.Replication;

namespace Chronik.Simulation;

/// <summary>Decides what a node does with a partly damaged replica that still serves clients, like DamagedReplicas in the broker.</summary>
internal static class SuspectReplicas
{
    /// <summary>Gives the damaged replica up when all others are in sync, one replica at a time. Otherwise asks again later.</summary>
    public static void Spare(this ReplicaHost host, ReplicaSuspect suspect)
    {
        if (!host.Node.Disk.IsSuspect) throw new SimulationFailure($"node {host.Node.Id} finds damage that there is not: {suspect.Reason}");
        TimeSpan lagMax = TimeSpan.FromMicroseconds(host.Sim.Parameters.InSyncMicros);
        TimeSpan wait = RepairSchedule.TimeUntilTurn(host.Node.Now / 1_000, suspect.Voters, host.Node.Self, lagMax);
        bool canGo = !suspect.MustStay && wait == TimeSpan.Zero && host.AreOthersInSync(suspect);
        if (canGo)
        {
            host.Node.Plan(0, () => host.Input(() => host.Replica.DiscardLog(suspect.Reason)));
            return;
        }

        TimeSpan again = wait > TimeSpan.Zero ? wait : RepairSchedule.Length(lagMax) / 8;
        host.Node.Plan((long)again.TotalMicroseconds, () => host.Suspect(suspect.Reason));
    }

    private static bool AreOthersInSync(this ReplicaHost host, ReplicaSuspect suspect) =>
        host.Sim.Leader(host.Index) is { } leader && leader.Core.Term.ToLeaderEpoch() == suspect.Epoch
        && !leader.Replica.Statistics.IsDamaged
        && suspect.Voters.All(id => id == host.Node.Self || (leader.Leadership.InSync.Contains(id) && host.Node.Contacts.IsAlive(id)));
}
