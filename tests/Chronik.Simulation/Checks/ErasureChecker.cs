using System.Buffers.Binary;
using Chronik.ObjectStore;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation.Checks;

/// <summary>Lets the nodes erase. Nothing erased may return, nothing else may go, and no file may keep an erased value.</summary>
internal sealed class ErasureChecker(Simulation sim, SimRandom random) : IWorkload
{
    private const long LookMicros = 100_000;

    private readonly Dictionary<Group, RecordHistory> _histories = [];
    private readonly Dictionary<ReplicaHost, object> _compared = [];
    private readonly HashSet<(Group, long)> _ofLostMarks = [];

    /// <summary>A value that a search of files can trace to its record.</summary>
    public static byte[] ValueOf(Group group, long record)
    {
        byte[] value = new byte[100];
        byte[] prefix = PrefixOf(group);
        prefix.CopyTo(value, 0);
        BinaryPrimitives.WriteInt64BigEndian(value.AsSpan(prefix.Length), record);
        prefix.CopyTo(value, prefix.Length + sizeof(long)); // Shows that no later write has cut the number off.
        return value;
    }

    public void Begin()
    {
        sim.Topics.ForEach(group =>
        {
            if (group.Topic == Topics.Events) group.Check.Records.Committed += (_histories[group] = new(group.MayBeCompacted)).Add;
        });
        foreach (Node node in sim.Nodes) sim.Repeat(random, LookMicros, () => false, () => node.Do(() => Erase(node)));
    }

    public void Stop()
    {
    }

    /// <summary>A standby that was receiving a snapshot may lack both a record and its mark.</summary>
    public void TakenOver(bool hasLostRecords)
    {
        foreach ((Group group, RecordHistory history) in _histories)
        {
            _ofLostMarks.UnionWith(history.ErasedBefore(long.MaxValue).Select(offset => (group, offset)));
            history.LoseFrom(group.Check.CommittedEnd);
        }
    }

    public void Check()
    {
        Group group = sim.Topics.Of(Topics.Events)[0];
        if (sim.Topics.ConfigOf(sim.Topics.Committed, sim.Topics.Committed.Topics[Topics.Events]).EraseMs is null) return;
        for (long end = sim.Now + sim.Parameters.ProgressWithin; FindUnfinished(group) is { } problem; sim.RunFor(10 * LookMicros))
            if (sim.Now > end) throw Violation(group, problem);
    }

    private static byte[] PrefixOf(Group group) => [.. "value of "u8, .. group.Id.Topic.Value.ToByteArray()];

    private static SimulationFailure Violation(Group group, string what) => new($"group {group.Check.Name}: {what}");

    private void Erase(Node node)
    {
        foreach (Group group in sim.Topics.Of(Topics.Events))
        {
            if (node.Replicas[group.Index] is not { HasEnded: false, View.Config.EraseMs: not null } host) continue;
            host.Erase();
            if (!host.HasEnded && !node.Disk.IsSuspect) Compare(host);
        }

        node.Storage?.Wal.TryBeginPurge();
        if (node.Storage is not { Wal.IsPurging: true } storage) return;
        storage.ContinuePurge();
        node.Writes.Plan();
    }

    private void Compare(ReplicaHost host)
    {
        (Group group, PartitionLog log) = (host.Group, host.Log);
        object state = (log.Cleaning.CleanedTo, sim.Transfers);
        if (state.Equals(_compared.GetValueOrDefault(host))) return;
        _compared[host] = state;
        HashSet<long> found = [];
        log.Walk(log.LogStartOffset, log.NextOffset, 64 << 10, (in batch) => RecordHistory.AddOffsets(batch, found));
        RecordHistory history = _histories[group];
        // A snapshot may lack a mark, if it brings a later one of that key.
        HashSet<long> erased = history.ErasedBefore(log.Cleaning.CleanedTo.Value, found.Contains);
        if (erased.Count > 0) sim.Used.Add(Feature.Erasure);
        if (found.FirstOrDefault(offset => offset >= log.LogStartOffset.Value && erased.Contains(offset), -1) is >= 0 and long back)
            throw Violation(group, $"node {host.Node.Id} is clean up to {log.Cleaning.CleanedTo}, and has {history.Describe(back)}");
        erased = history.ErasedBefore(long.MaxValue);
        foreach (long offset in history.Lasting.Where(offset => offset >= log.LogStartOffset.Value && offset < log.NextOffset.Value))
        {
            if (!found.Contains(offset) && !erased.Contains(offset) && !_ofLostMarks.Contains((group, offset)))
                throw Violation(group, $"node {host.Node.Id} begins at {log.LogStartOffset}, and lacks {history.Describe(offset)}");
        }
    }

    private string? FindUnfinished(Group group)
    {
        if (sim.Leader(group.Index) is not { } leader) return "it has no leader";
        HashSet<long> erased = _histories[group].ErasedBefore(long.MaxValue, mark => mark >= leader.View.LogStartOffset.Value);
        string[] folders = sim.Parameters.HasLetters ? [$"logs/{group.Id}"] : ["wal", "logs", "checkpoints"]; // Dead letters are copies.
        foreach (Node node in sim.Nodes.Where(node => leader.Core.Membership.Contains(node.Self)))
        {
            if (node.Replicas[group.Index] is not { Partition.Erasure.IsPending: false }) return $"node {node.Id} does not finish erasing";
            foreach (string folder in folders)
            {
                foreach ((string path, byte[] bytes) in node.Disk.ReadAll(Path.Combine(Node.DataDirectory, folder)))
                    if (Find(bytes) is { } offset) return $"{path} of node {node.Id} has the erased value at {offset}";
            }
        }

        foreach (StoredObject found in sim.Store?.Bucket.List(StoreKeys.Partition(group.Id), late: 0) ?? [])
        {
            if (StoreKeys.RangeOf(group.Id, found.Key) is not { } range) continue;
            if (group.Check.Records.IsLeftBehind(range)) continue;
            if (Find(sim.Store!.Bucket.Read(found.Key)) is { } offset) return $"{found.Key} has the erased value at {offset}";
        }

        return null;

        long? Find(ReadOnlySpan<byte> bytes)
        {
            byte[] prefix = PrefixOf(group);
            for (int at; (at = bytes.IndexOf(prefix)) >= 0;)
            {
                bytes = bytes[(at + prefix.Length)..];
                if (bytes.Length < sizeof(long) || !bytes[sizeof(long)..].StartsWith(prefix)) continue;
                long offset = group.Check.Records.Offsets.Skip((int)BinaryPrimitives.ReadInt64BigEndian(bytes)).FirstOrDefault(-1);
                if (erased.Contains(offset)) return offset;
            }

            return null;
        }
    }
}
