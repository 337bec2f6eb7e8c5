using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Simulation;

/// <summary>Writers that race for the next versions of a few keys. They learn versions from answers and reads, and also guess.</summary>
internal sealed class VersionWriters(Simulation sim, SimRandom random)
{
    public static readonly byte[][] Keys = [.. Enumerable.Range(0, 24).Select(key => new byte[] { 0, (byte)key })];

    private const int Group = 1;

    private readonly long[] _known = new long[Keys.Length];
    private readonly List<Write> _writes = [];
    private KafkaOffset _seen; // An answer or a read has shown all records before this offset.
    private bool _stopped;

    public void Begin() => sim.After(random.Exponential(20_000), () =>
    {
        if (_stopped) return;
        Begin();
        int key = random.Next(random.Chance(0.7) ? 2 : Keys.Length); // The rare keys stay deleted for long.
        long version = Math.Max(1, _known[key] + random.Pick<int>([0, 1, 1, 1, 2]));
        for (int writer = random.Next(3); writer >= 0; writer--) sim.AtLeader(Group, random, leader => AppendSome(leader, key, version));
        if (random.Pick(sim.Nodes).Replicas[Group] is { IsHanging: false } replica) replica.Node.Do(() => Read(replica, key));
    });

    public void Stop() => _stopped = true;

    /// <summary>In the order of the log, each record must have the next version of its key.</summary>
    public void Check()
    {
        long[] versions = new long[Keys.Length];
        Func<Write, long> offsetOf = write => sim.Groups[Group].Check.Records.Offsets[(int)write.Number];
        foreach (Write write in _writes.Where(one => offsetOf(one) >= 0).OrderBy(offsetOf))
        {
            if (write.Version != versions[write.Key] + 1)
                throw new SimulationFailure($"at {offsetOf(write)}, key {write.Key} has {write.Version} after {versions[write.Key]}");
            versions[write.Key] = write.Leaves;
        }
    }

    /// <summary>A leader without a lease gets a long run, which will mostly be lost with its term.</summary>
    private void AppendSome(ReplicaHost leader, int key, long first)
    {
        int count = leader.IsShownAsLeader || random.Chance(0.7) ? 1 : 200;
        for (int i = 0; i < count; i++) Append(leader, key, first + i, deletes: count == 1 && random.Chance(key < 2 ? 0.05 : 0.5));
    }

    private void Append(ReplicaHost leader, int key, long version, bool deletes)
    {
        if (_stopped) return;
        sim.Builder.Clear();
        byte[]? value = deletes ? null : new byte[100];
        KeyValuePair<string, byte[]?> header = new(VersionHeader.Name, Encoding.ASCII.GetBytes($"{version}"));
        Write write = new(leader.AddKeyedRecord(Keys[key], value, header), key, version, value is null ? 0 : version);
        _writes.Add(write);
        leader.AppendBuilt(Answered, (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0) { MayRead = true });

        void Answered(AppendResult result)
        {
            if (result.Error == KafkaError.PolicyViolation) leader.Check.Records.Refused(write.Number, 1);
            if (long.TryParse(result.Message?.Split("which is at version ")[^1], out long current)) _known[key] = current;
            if (result.Error != KafkaError.None) return;
            leader.Check.Acknowledges(result.BaseOffset, write.Number, 1);
            Learn(key, write.Leaves, result.BaseOffset + 1);
        }
    }

    private void Read(ReplicaHost replica, int key)
    {
        KafkaOffset seen = _seen;
        replica.Confirm(() =>
        {
            if (replica.Node.Disk.IsSuspect || replica.View.Keys is not { } index) return;
            if (KeyRead.From(replica.View, index, new KeyQuery(Keys[key], -1, 0, 1), sim.Plant.Replica) is not { } read) return;
            if (read.End < seen) throw new SimulationFailure($"a read by key at node {replica.Node.Id} goes from {seen} to {read.End}");
            Learn(key, read.Version, read.End);
        });
    }

    private void Learn(int key, long version, KafkaOffset end)
    {
        _known[key] = version;
        if (end > _seen) _seen = end;
    }

    /// <param name="Leaves">The key's version after this record.</param>
    private sealed record Write(long Number, int Key, long Version, long Leaves);
}
