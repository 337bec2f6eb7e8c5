using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation.Checks;

/// <summary>Compares what a key index answers with its log: after each restart, compaction, deletion and snapshot.</summary>
internal sealed class KeyChecker(Simulation sim, SimRandom random) : IWorkload
{
    private const int KeysMax = 30; // For one comparison. Short keys come first, because they have histories.

    private readonly Dictionary<ReplicaHost, object> _compared = [];

    public void Begin() => sim.After(random.Exponential(10_000), () =>
    {
        Begin();
        foreach (ReplicaHost host in Hosts())
        {
            object state = (host.Log.Cleaning.CleanedTo, host.Log.Cleaning.TombstonesTo, host.Log.LogStartOffset, sim.Transfers);
            if (!state.Equals(_compared.GetValueOrDefault(host)) && TryCompare(host)) _compared[host] = state;
        }
    });

    public void Stop()
    {
    }

    public void Check()
    {
        if (!sim.RunUntil(() => Members().All(IsComplete), sim.Parameters.ProgressWithin) || !Members().All(TryCompare))
        {
            string problems = string.Join("; ", Hosts().Select(host => host.View.Keys!.Problem).OfType<string>());
            throw new SimulationFailure($"a key index does not reach the end of its log: {problems}");
        }
    }

    private static bool IsComplete(ReplicaHost host) => host.View.Keys!.End >= host.View.LastStableOffset;

    private static Dictionary<string, KeyHistory> ReadLog(ReplicaHost host)
    {
        Dictionary<string, KeyHistory> keys = VersionWriters.Keys.ToDictionary(Convert.ToHexString, _ => new KeyHistory());
        host.Log.WalkWhile(() => true, host.View.LogStartOffset, host.View.LastStableOffset, 64 << 10, (in batch) =>
        {
            if (batch.IsControl || batch.RecordCount == 0) return;
            foreach (RecordView record in batch.Records())
            {
                if (record.IsKeyNull) continue;
                string key = Convert.ToHexString(record.Key);
                if (!keys.TryGetValue(key, out KeyHistory? history)) keys[key] = history = new KeyHistory();
                if (record.Offset < host.View.LogStartOffset || host.Check.Records.IsAborted(record.Offset.Value)) continue;
                if (host.Group.Topic == Topics.Events && DeletionMark.Read(record) is { } mark)
                {
                    history.DeleteTo(mark, record.Offset.Value);
                    continue;
                }

                bool isExpired = record.IsValueNull && record.Offset < host.Log.Cleaning.TombstonesTo;
                history.BeginsWithExpiredTombstone |= isExpired && history.Offsets.Count == 0;
                history.Offsets.Add(record.Offset.Value);
                if (host.Group.Topic != Topics.Events || VersionHeader.Read(record) is not (> 0 and long version)) continue;
                if (version <= history.Version) history.Versions.Clear();
                history.Version = record.IsValueNull ? 0 : version;
                if (record.IsValueNull) history.Versions.Clear();
                else history.Versions[record.Offset.Value] = version;
            }
        });
        return keys;
    }

    private static List<long> OffsetsOf(KeyRead read)
    {
        List<long> offsets = [];
        List<(long Record, long Offset)> records = [];
        for (ReadOnlySpan<byte> rest = read.Batches.Span; rest.Length > 0; rest = rest[Batches.Size(rest)..])
        {
            Batches.Read(rest, records);
            offsets.AddRange(records.Select(one => one.Offset));
        }

        return offsets;
    }

    private IEnumerable<ReplicaHost> Hosts() => sim.Nodes.Where(node => !node.Disk.IsSuspect).SelectMany(node => node.Replicas)
        .OfType<ReplicaHost>().Where(host => host is { HasEnded: false, Group.IsDeleted: false, IsAhead: false, View.Keys: not null })
        .Where(host => !KeepsExpiredInStore(host));

    /// <summary>A restore does not download expired records. An operator who keeps them after all cannot have an index of them.</summary>
    private bool KeepsExpiredInStore(ReplicaHost host) =>
        sim.Former?.Plan.Find(host.Group.Id).LocalStart is not null && host.View.LocalStartOffset > host.View.LogStartOffset;

    /// <summary>A former member gets no more entries. Its log may begin after a deletion that it never hears of.</summary>
    private IEnumerable<ReplicaHost> Members() =>
        Hosts().Where(host => (host.Check.Members ?? host.Group.First).Contains(host.Node.Self));

    private bool TryCompare(ReplicaHost host)
    {
        KeyIndex index = host.View.Keys!;
        if (KeyRead.From(host.View, index, new KeyQuery(new byte[3], 0, 0, 1), sim.Plant.Replica) is null) return false;
        foreach ((string key, KeyHistory logged) in ReadLog(host).OrderBy(one => one.Key.Length + random.Unit()).Take(KeysMax))
        {
            KeyRead? read = KeyRead.From(host.View, index, new KeyQuery(Convert.FromHexString(key), 0, 0, int.MaxValue), sim.Plant.Replica);
            if (read?.Version == logged.Version && logged.Matches(OffsetsOf(read))) continue;
            throw new SimulationFailure(
                $"group {host.Check.Name}: the log of node {host.Node.Id} has key {key} at [{string.Join(' ', logged.Offsets)}], version "
                + $"{logged.Version}; its index at [{string.Join(' ', read is null ? [] : OffsetsOf(read))}], version {read?.Version}");
        }

        if (host.Group.Topic != Topics.Events) sim.Used.Add(Feature.Keys);
        return true;
    }

    private sealed class KeyHistory
    {
        private (long To, long Offset) _lastMark;

        public List<long> Offsets { get; } = [];

        public long Version { get; set; }

        /// <summary>By offset, since the key last began again.</summary>
        public Dictionary<long, long> Versions { get; } = [];

        /// <summary>The index may forget such a tombstone before compaction reaches its segment.</summary>
        public bool BeginsWithExpiredTombstone { get; set; }

        public void DeleteTo(long mark, long markOffset)
        {
            if (mark < _lastMark.To) Offsets.RemoveAll(offset => offset < _lastMark.Offset);
            _lastMark = (mark, markOffset);
            Offsets.RemoveAll(offset => Versions.GetValueOrDefault(offset) <= mark);
            if (Offsets.Count == 0) Version = mark;
        }

        public bool Matches(List<long> read) =>
            read.SequenceEqual(Offsets) || (BeginsWithExpiredTombstone && read.SequenceEqual(Offsets.Skip(1)));
    }
}
