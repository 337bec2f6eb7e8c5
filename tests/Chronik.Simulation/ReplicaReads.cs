using Chronik.Replication;

namespace Chronik.Simulation;

/// <summary>
/// Confirms the linearizable reads of a replica in place of its child actor. The messages between the two keep their order, but may take
/// long: then a round is answered after its reads have given up, while the next round is open.
/// </summary>
internal sealed class ReplicaReads : IReadEffects
{
    private readonly ReplicaHost _host;
    private readonly SimRandom _random;
    private readonly ReadRounds _rounds;
    private readonly int[] _scheduled = new int[Enum.GetValues<ReadTask>().Length];
    private long _questionAt; // When the last question arrives.
    private long _answerAt;

    public ReplicaReads(ReplicaHost host)
    {
        _host = host;
        // Its own, so that these delays change no other draw.
        _random = new SimRandom(host.Sim.Parameters.Seed ^ ((ulong)host.Sim.Now << 16) ^ ((ulong)host.Node.Id << 8) ^ (ulong)host.Index);
        ReplicaServices node = host.Node.Context!;
        _rounds = new ReadRounds(node.Limits, node.Time, node.Meters, this);
    }

    public void Add(IReadSink reader) => _rounds.Add(reader, TimeSpan.Zero);

    public void End() => _rounds.End();

    void IReadEffects.Ask(ulong round) => Pass(ref _questionAt, () => _host.Input(() =>
        _host.Replica.AskReadIndex(isCurrent => Pass(ref _answerAt, () => _rounds.Answer(round, isCurrent)))));

    void IReadEffects.Schedule(ReadTask task, TimeSpan delay)
    {
        int number = ++_scheduled[(int)task];
        _host.Node.Plan((long)delay.TotalMicroseconds, () =>
        {
            if (!_host.HasEnded && _scheduled[(int)task] == number) _rounds.TaskDue(task);
        });
    }

    private void Pass(ref long lastAt, Action message)
    {
        long delay = _random.Next(1_000) switch
        {
            < 850 => 0,
            < 950 => _random.Between(1, 20_000),
            _ => _random.Between(1, 2 * (long)_host.Node.Context!.Limits.ReadIndexTimeout.TotalMicroseconds),
        };
        lastAt = Math.Max(lastAt, _host.Sim.Now + delay);
        _host.Node.Plan(lastAt - _host.Sim.Now, () =>
        {
            if (!_host.HasEnded) message();
        });
    }
}
