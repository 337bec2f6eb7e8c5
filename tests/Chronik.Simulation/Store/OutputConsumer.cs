using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Store;

/// <summary>A consumer without transactions. It commits an offset only after its output is acknowledged.</summary>
internal sealed class OutputConsumer(Simulation sim, SimRandom random) : IWorkload
{
    private bool _stopped;
    private int _commits;

    public void Begin() => sim.Repeat(random, 150_000, () => _stopped, Process);

    public void Stop() => _stopped = true;

    public void Check()
    {
        int before = _commits;
        sim.Retry(Process, () => _commits > before, "a consumer's commit");
    }

    /// <summary>The action runs only if the record is acknowledged.</summary>
    public void WriteOutput(Action<LogPlace> written) => Write(Topics.Data, written);

    private void Process() => WriteOutput(output => Write(Topics.Offsets, commit =>
    {
        _commits++;
        sim.Store!.Check.Consistency.OffsetCommitted(commit, output);
    }));

    private void Write(string topic, Action<LogPlace> written)
    {
        if (sim.Topics.Of(topic) is not [_, ..] groups) return;
        Group group = random.Pick(groups);
        sim.AtLeader(group.Index, random, leader =>
        {
            sim.Builder.Clear();
            leader.AppendRecord(leader.NewKey(), [], Answered, (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0));
        });

        void Answered(AppendResult result)
        {
            if (result.Error == KafkaError.None) written(new LogPlace(group, result.BaseOffset.Value));
        }
    }
}
