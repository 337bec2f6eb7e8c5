using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Simulation.Moves;

/// <summary>
/// Carries moves to the last partition, in place of the nodes' calls. It loses, delays and repeats them, and kills either leader at each
/// step. The partition before the last has the schedule.
/// </summary>
internal sealed class MoveRoutes(Simulation sim, SimRandom random) : IMoveTargets
{
    public int Target => sim.Groups.Count - 1;

    public string TargetName => sim.Groups[Target].Check.Name;

    public MoveTarget ForSchedule(string topic) => sim.Now / 1_000_000 % 7 == 3
        ? MoveTarget.Refusing(topic, "is away")
        : new MoveTarget(topic, 1, sim.Config with { MaxMessageBytes = sim.Parameters.ValueBytesMax + 1_000 }, null);

    public MoveTarget ForLetters(string topic) => ForSchedule(topic);

    public DeadLetterConfig? LettersOf(string groupId) => sim.Parameters.HasShares ? new(TargetName, CopiesRecords: true) : null;

    /// <summary>A move has reached one of its steps at this node.</summary>
    public void MayKill(Node node)
    {
        if (random.Chance(0.01)) sim.Faults.KillSoon(node);
    }

    public void Send(ReplicaHost source, RecordMove move)
    {
        bool isAnswered = false;
        MayKill(source.Node);
        sim.After(500_000, () => Answer(KafkaError.RequestTimedOut));
        if (random.Chance(0.95)) sim.AtLeader(Target, random, Append);
        if (random.Chance(0.05)) sim.After(random.Between(0, 3_000_000), () => sim.AtLeader(Target, random, Append));

        void Append(ReplicaHost target)
        {
            MayKill(target.Node);
            target.AppendBytes(
                move.Batch,
                result =>
                {
                    MayKill(random.Chance(0.5) ? target.Node : source.Node);
                    if (random.Chance(0.95)) sim.After(random.Logarithmic(100, 20_000), () => Answer(result.Error));
                },
                (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0));
        }

        void Answer(KafkaError error)
        {
            if (isAnswered || source.HasEnded) return;
            isAnswered = true;
            source.Node.Plan(0, () => source.Input(() => source.Replica.MoveSent(move, error, null)));
        }
    }
}
