using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation.Checks;

/// <summary>
/// The order of keys in one partition. A record is delivered only when the log says that each earlier record of its key is finished, or
/// when that one is deleted and no member holds it. It is never delivered after a later one. A reader does not sleep while a record is
/// due.
/// </summary>
/// <param name="keys">Most records of the simulation have keys of their own. So their hashes are folded into this many.</param>
internal sealed class OrderChecker(string name, ShareChecker shares, ulong keys)
{
    private readonly Dictionary<long, ulong> _keyOf = [];
    private readonly Dictionary<ulong, SortedSet<long>> _offsetsOf = [];
    private readonly Dictionary<ulong, long> _lastOf = []; // The offset that was delivered last, by key.
    private readonly HashSet<long> _emptied = []; // Delivered after compaction had removed them, so the member got only their offsets.
    private bool _isProbing;

    /// <summary>Returns the batches with the folded keys.</summary>
    public IReadOnlyList<FoundBatch> Saw(IReadOnlyList<FoundBatch> found) =>
    [
        .. found.Select(batch =>
            batch.Keys is { } read ? batch with { Keys = read with { Records = [.. read.Records.Select(Fold)] } } : batch),
    ];

    public void Takes(ReplicaHost leader, IReadOnlyList<ShareRange> ranges)
    {
        if (leader.View.Shares.Find(ShareClient.GroupId) is not { } committed) return;
        foreach (long at in ranges.Offsets())
        {
            if (!_keyOf.TryGetValue(at, out ulong key)) continue;
            if (!IsInLog(leader, at))
            {
                _emptied.Add(at);
                continue;
            }

            if (_lastOf.GetValueOrDefault(key) > at) throw Violation($"node {leader.Node.Id} delivers record {at} after {_lastOf[key]}");
            _lastOf[key] = at;
            foreach (long earlier in _offsetsOf[key].GetViewBetween(-1, at - 1).Reverse())
            {
                leader.Sim.Used.Add(Feature.KeyOrder);
                if (IsFinished(committed, earlier) && earlier >= leader.View.LogStartOffset.Value) continue;
                bool isHeld = shares.IsHeld(leader, earlier) && !_emptied.Contains(earlier);
                if (!isHeld && !IsInLog(leader, earlier)) continue;
                throw Violation($"node {leader.Node.Id} delivers record {at}, and {earlier} of the same key is not finished");
            }
        }
    }

    /// <summary>An input that changes nothing makes the leader look for records. It must find none that it could have offered.</summary>
    public void RequireNoSleeper(ReplicaHost leader)
    {
        // A leader offers nothing while its disk is full, and learns fewer keys while its memory is. It does not watch for their end.
        if (leader.Sim.Parameters is { ShortageEvery: > 0 } or { FullDiskEvery: > 0 }) return;
        leader.Input(() =>
        {
            _isProbing = true;
            leader.Replica.HandleShareInput(new WithdrawReader(ShareClient.GroupId, Reader: null!));
            _isProbing = false;
        });
    }

    public void Offers(ReplicaHost leader)
    {
        if (_isProbing) throw Violation($"node {leader.Node.Id} lets a reader wait, and a record is due");
    }

    private static bool IsFinished(ShareState state, long offset) => offset < state.Start.Value
        || state.Ranges.Any(range => range.IsFinished && range.First.Value <= offset && offset < range.Next.Value);

    private static bool IsInLog(ReplicaHost leader, long offset)
    {
        KafkaOffset at = new(offset);
        PartitionView view = leader.View;
        if (at < view.LogStartOffset) return false;
        bool isFound = false;
        try
        {
            if (at < view.Log.LogStartOffset) leader.Sim.Store!.Check.Of(leader.Group).ReadRange(at, Search);
            else view.Log.Walk(at, view.HighWatermark, 1, Search);
        }
        catch (StorageException damage) when (damage.IsDamage && leader.Node.Disk.IsSuspect)
        {
            // Nothing can be said of this record.
        }

        return isFound;

        void Search(in RecordBatchView batch)
        {
            foreach (RecordView record in batch.Records()) isFound |= record.Offset == at;
        }
    }

    private RecordKey Fold(RecordKey key)
    {
        if (key.Hash <= RecordKey.Any) return key;
        ulong folded = RecordKey.Any + 1 + (key.Hash % keys);
        _keyOf[key.Offset.Value] = folded;
        if (!_offsetsOf.TryGetValue(folded, out SortedSet<long>? offsets)) _offsetsOf.Add(folded, offsets = []);
        offsets.Add(key.Offset.Value);
        return key with { Hash = folded };
    }

    private SimulationFailure Violation(string what) => new($"group {name}, its share group: {what}");
}
