using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Owns a leader's share groups and its senders of scheduled records and dead letters. Both are created on demand.</summary>
internal sealed class Deliveries(GroupContext group, StateMachine machine, Leadership leadership, LeaderLease lease, Replica replica)
{
    /// <summary>Null before the first request of a share group, or its first dead letter.</summary>
    public ShareDelivery? Shares { get; private set; }

    /// <summary>Null unless this replica leads, and has had something to deliver.</summary>
    public DeliverySenders? Senders { get; private set; }

    public Schedule? Schedule => Senders?.Schedule;

    /// <summary>On the leader: the first record that is scheduled or dead, or else the end of the log.</summary>
    public KafkaOffset FirstWaiting
    {
        get
        {
            KafkaOffset first = Schedule?.Oldest ?? machine.Log.NextOffset;
            foreach (string groupId in machine.Shares.GroupsWithDeadRecords)
            {
                KafkaOffset firstDead = machine.Shares.Groups[groupId].FirstDead!.Value;
                if (firstDead < first) first = firstDead;
            }

            return first;
        }
    }

    public ShareDelivery GetOrCreateShares()
    {
        if (Shares is not null) return Shares;
        Shares = new ShareDelivery(group, machine, leadership, lease, replica);
        Shares.AfterStep();
        return Shares;
    }

    /// <summary>Called after each step.</summary>
    public void AfterStep()
    {
        Shares?.AfterStep();
        if (Senders is not null && Senders.Term != leadership.Term) EndSenders();
        if (Senders is null && leadership.IsServing && DeliverySenders.AreNeeded(group, machine))
            Senders = new DeliverySenders(group, machine, GetOrCreateShares, replica.ReportDamage, replica);
        Senders?.AfterStep();
    }

    public void End(KafkaError error)
    {
        Shares?.Refuse(error);
        EndSenders();
    }

    private void EndSenders()
    {
        Senders?.End();
        Senders = null;
    }
}
