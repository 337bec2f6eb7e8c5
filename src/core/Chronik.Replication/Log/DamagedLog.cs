using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Handles a log that is partly damaged. Other replicas fill this one again once it can be spared.</summary>
internal sealed class DamagedLog(
    GroupContext group, Leadership leadership, LeadershipTransfer transfer, Outbox outbox, ReplicaStatistics statistics)
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    private string _reason = ""; // The last reported reason.

    /// <summary>
    /// Starts a leadership transfer if this replica leads. Reports the damage to the node once another replica leads, or if this leader
    /// finds no successor. Until then, it tries again each second.
    /// </summary>
    public void Report(string reason)
    {
        if (!statistics.IsDamaged) Change(reason);
        RaftCore core = group.Core;
        bool mustStay = leadership.IsServing && !core.IsHandingOver && transfer.Begin(NodeId.None, [], out _) != KafkaError.None;
        if (HasStableLeader || mustStay)
        {
            group.Effects.Report(new ReplicaSuspect(group.Id, reason, core.Membership.Voters, core.Term.ToLeaderEpoch())
            {
                MustStay = mustStay,
            });
        }
        else
        {
            _reason = reason;
            group.Effects.Schedule(ReplicaTask.ReportDamage, ReportInterval);
        }
    }

    public void ReportAgain()
    {
        if (statistics.IsDamaged) Report(_reason);
    }

    /// <summary>The disk's errors have passed, so this replica may serve and lead again.</summary>
    public void Forget()
    {
        if (statistics.IsDamaged) Change(reason: null);
    }

    /// <summary>Ends this replica, unless it was elected meanwhile: in a group of two, the other could no longer be elected.</summary>
    public void GiveUp(string reason)
    {
        if (HasStableLeader) throw new StorageException(reason) { IsDamage = true };
        Report(reason);
    }

    private void Change(string? reason)
    {
        statistics.IsDamaged = reason is not null;
        outbox.SetDamaged(statistics.IsDamaged);
        group.Effects.Report(new DamageChanged(group.Id, reason));
    }

    /// <summary>
    /// True if another replica has led long enough to know who is in sync. A new leader begins with the recorded set. A replica that has
    /// lost its disk since, and is silent, stays in that set for replica.lag.time.max.ms.
    /// </summary>
    private bool HasStableLeader => leadership.HasFollowedFor(group.Node.Limits.ReplicaLagMax * 2);
}
