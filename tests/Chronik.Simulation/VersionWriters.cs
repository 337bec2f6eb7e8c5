using System.Text;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;

namespace Chronik.Simulation;

/// <summary>Writers that race for the next versions of a few keys. They learn versions from answers and reads, and also guess.</summary>
internal sealed class VersionWriters(Simulation sim, SimRandom random) : IWorkload
{
    public static readonly byte[][] Keys = [.. Enumerable.Range(0, 24).Select(key => new byte[] { 0, (byte)key })];

    private readonly long[] _known = new long[Keys.Length];
    private readonly Dictionary<Group, VersionChecker> _checkers = [];
    private long _reads;
    private bool _stopped;

    public void Begin()
    {
        sim.Topics.ForEach(group =>
        {
            if (group.Topic == Topics.Events) _checkers[group] = new VersionChecker(group);
        });
        sim.Repeat(random, 20_000, () => _stopped, Race);
    }

    public void Stop() => _stopped = true;

    public void TakenOver(bool hasLostRecords)
    {
        foreach (VersionChecker checker in _checkers.Values) checker.TakenOver();
    }

    public void Check()
    {
        long reads = _reads;
        int group = sim.Topics.Of(Topics.Events)[0].Index;
        sim.Retry(() => sim.AtLeader(group, random, leader => Read(leader, key: 0)), () => _reads > reads, "a read by key");
    }

    private void Race()
    {
        if (sim.Topics.Of(Topics.Events) is not [{ Index: int group }]) return;
        int key = random.Next(random.Chance(0.7) ? 2 : Keys.Length); // The rare keys stay deleted for long.
        long version = Math.Max(1, _known[key] + random.Pick<int>([0, 1, 1, 1, 2]));
        for (int writer = random.Next(3); writer >= 0; writer--) sim.AtLeader(group, random, leader => AppendSome(leader, key, version));
        if (sim.Parameters.Erases && random.Chance(0.2)) sim.AtLeader(group, random, leader => AppendWithoutVersion(leader, key));
        if (random.Pick(sim.Nodes).Replicas[group] is { } replica) Read(replica, key);
    }

    /// <summary>A leader without a lease gets a long run, which will mostly be lost with its term.</summary>
    private void AppendSome(ReplicaHost leader, int key, long first)
    {
        int count = leader.IsShownAsLeader || random.Chance(0.7) ? 1 : 200;
        for (int i = 0; i < count; i++) Append(leader, key, first + i, deletes: count == 1 && random.Chance(key < 2 ? 0.05 : 0.5));
    }

    private static byte[] ValueFor(ReplicaHost leader) => ErasureChecker.ValueOf(leader.Group, leader.Check.Records.Offsets.Count);

    /// <summary>Mostly a deletion mark near the key's version.</summary>
    private void AppendWithoutVersion(ReplicaHost leader, int key)
    {
        if (_stopped || leader.Group.MayBeCompacted) return;
        sim.Builder.Clear();
        byte[] to = Encoding.ASCII.GetBytes($"{Math.Max(0, _known[key] - random.Pick<int>([-1, 0, 0, 1, 2, 5]))}");
        long number = random.Chance(0.8)
            ? leader.AddKeyedRecord(Keys[key], null, [new(DeletionMark.Name, to)])
            : leader.AddKeyedRecord(Keys[key], ValueFor(leader));
        leader.AppendBuilt(Answered, (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0));

        void Answered(AppendResult result)
        {
            if (result.Error == KafkaError.PolicyViolation) leader.Check.Records.Refused(number, 1);
            if (result.Error == KafkaError.None) leader.Check.Acknowledges(result.BaseOffset, number, 1);
        }
    }

    private void Append(ReplicaHost leader, int key, long version, bool deletes)
    {
        if (_stopped) return;
        sim.Builder.Clear();
        byte[]? value = deletes ? null : ValueFor(leader);
        KeyValuePair<string, byte[]?> header = new(VersionHeader.Name, Encoding.ASCII.GetBytes($"{version}"));
        long number = leader.AddKeyedRecord(Keys[key], value, header);
        leader.AppendBuilt(Answered, (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0) { MayRead = true });

        void Answered(AppendResult result)
        {
            if (long.TryParse(result.Message?.Split("which is at version ")[^1], out long current)) _known[key] = current;
            if (result.Error == KafkaError.PolicyViolation)
            {
                leader.Check.Records.Refused(number, 1);
                _checkers[leader.Group].Refused(leader);
            }

            if (result.Error != KafkaError.None) return;
            leader.Check.Acknowledges(result.BaseOffset, number, 1);
            _checkers[leader.Group].Acknowledged(leader, result.BaseOffset);
            _known[key] = deletes ? 0 : version;
            sim.Used.Add(Feature.Versions);
        }
    }

    private void Read(ReplicaHost replica, int key) => replica.Node.Services!.Tasks.Run(async () =>
    {
        VersionChecker checker = _checkers[replica.Group];
        long seen = checker.Seen;
        NodeContext node = replica.Node.Services.Context;
        ReadKeyRequest request = new() { Topic = Topics.Events, Key = Keys[key] };
        ReadKeyResponse read =
            await KeyReader.ReadAsync(request, replica.Partition, node.Metadata.Image, node.Time, _ => Task.CompletedTask);
        if (read.ErrorCode != 0) return;
        checker.Read(replica.Node, seen, read.EndOffset);
        _known[key] = read.KeyVersion;
        _reads++;
    });
}
