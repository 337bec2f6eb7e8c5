using Chronik.Model;

namespace Chronik.Replication.Tests;

/// <summary>
/// Members of a share group, and leaders that come and go, in a random order. Checks after each step: one member holds a record at a time;
/// a record whose acceptance was answered is never delivered again; the start passes only finished or deleted records, and falls only when
/// it is reset.
/// </summary>
internal sealed class ShareHistory(int seed)
{
    private const string Group = "g";

    private readonly Random _random = new(seed);
    private readonly ShareMember[] _members = [.. Enumerable.Range(0, 4).Select(i => new ShareMember($"m{i}", i))];
    private readonly ShareTerms _terms = new() { MaxInFlight = seed % 2 == 0 ? 7 : 2_000 }; // Some batches have more than 7 records.
    private readonly List<FoundBatch> _log = [];
    private readonly Dictionary<long, Held> _held = [];
    private readonly HashSet<long> _finished = []; // Committed and answered.
    private readonly List<long> _unproposed = []; // Finished on the leader, not proposed.
    private readonly Queue<(byte[] Change, List<long> Finished)> _uncommitted = new();
    private ShareStates _committed =
        ShareStates.Empty.With(new ShareChange(ShareChangeKind.Start, Group) { Epoch = LeaderEpoch.BeforeFirst });
    private RecordLocks _leader = null!;
    private KafkaOffset _logStart = KafkaOffset.Zero;
    private long _now;

    private KafkaOffset End => _log.Count > 0 ? _log[^1].Next : KafkaOffset.Zero;

    private ShareState State => _committed.Find(Group)!;

    public void Run(int steps)
    {
        _leader = NewLeader();
        for (int i = 0; i < steps; i++)
        {
            KafkaOffset start = State.Start;
            bool isReset = false;
            switch (_random.Next(20))
            {
                case < 5:
                    _log.Add(new FoundBatch(End, End + _random.Next(1, 12), HasRecords: _random.Next(8) > 0));
                    break;
                case < 10:
                    Acquire(_members[_random.Next(_members.Length)]);
                    break;
                case < 14:
                    Acknowledge();
                    break;
                case < 16:
                    Propose();
                    break;
                case < 18:
                    Commit();
                    break;
                case 18:
                    _now += _random.Next(20_000);
                    _leader.Expire(_now);
                    GiveBack(held => held.UntilMs <= _now);
                    break;
                default:
                    isReset = Disturb();
                    break;
            }

            Assert.True(isReset || State.Start >= start, "the start falls");
            for (long at = _logStart.Value; at < State.Start.Value; at++)
                Assert.True(_finished.Contains(at) || IsEmpty(at), $"the start passes record {at}, which is open");
        }
    }

    private RecordLocks NewLeader() => new(State) { Terms = _terms };

    private void Acquire(ShareMember member)
    {
        if (_leader.FindFree(End) is not { } from) return;
        FoundBatch[] found = [.. _log.Where(batch => batch.Next > from).Take(_random.Next(1, 4))];
        foreach (ShareRange range in _leader.Acquire(member, found, _random.Next(1, 20), _random.Next(3) == 0, _now))
        {
            for (long at = range.First.Value; at < range.Next.Value; at++)
            {
                Held held = new(member, range.Deliveries, _now + ShareTerms.Default.LockMs);
                Assert.True(_held.TryAdd(at, held), $"two members hold record {at}");
                Assert.False(_finished.Contains(at) || IsEmpty(at), $"record {at} is delivered again");
            }
        }
    }

    private void Acknowledge()
    {
        if (_held.Count == 0) return;
        (long at, Held held) = _held.ElementAt(_random.Next(_held.Count));
        AcknowledgeType type = (AcknowledgeType)_random.Next(5);
        Assert.True(_leader.TryAcknowledge(held.Member, [new(new KafkaOffset(at), new KafkaOffset(at + 1), type)], _now));
        if (type == AcknowledgeType.Renew) _held[at] = held with { UntilMs = _now + ShareTerms.Default.LockMs };
        else if (type == AcknowledgeType.Release) GiveBack(at, held);
        else
        {
            _held.Remove(at);
            _unproposed.Add(at);
        }
    }

    private void Propose()
    {
        if (!_leader.HasChanges) return;
        ShareChange change = new(ShareChangeKind.Update, Group) { Start = _logStart, Ranges = [.. _leader.TakeChanges()] };
        _uncommitted.Enqueue((change.ToBytes(), [.. _unproposed]));
        _unproposed.Clear();
    }

    private void Commit()
    {
        if (!_uncommitted.TryDequeue(out (byte[] Change, List<long> Finished) next)) return;
        _committed = _committed.With(ShareChange.Read(next.Change));
        _finished.UnionWith(next.Finished);
    }

    /// <summary>Another leader, a member that is gone, deleted records, or a reset. True for a reset.</summary>
    private bool Disturb()
    {
        switch (_random.Next(4))
        {
            case 0:
                for (int commits = _random.Next(3); commits > 0; commits--) Commit();
                _uncommitted.Clear(); // A deposed leader changes nothing.
                _unproposed.Clear();
                _held.Clear();
                _leader = NewLeader();
                _leader.AdvanceLogStart(_logStart);
                return false;
            case 1:
                ShareMember gone = _members[_random.Next(_members.Length)];
                _leader.Release(gone);
                GiveBack(held => held.Member == gone);
                return false;
            case 2:
                _logStart = new KafkaOffset(Math.Max(_logStart.Value, _random.NextInt64(End.Value + 1) / 2));
                _leader.AdvanceLogStart(_logStart);
                foreach (long at in _held.Keys.Where(at => at < _logStart.Value).ToList()) _held.Remove(at);
                return false;
            default:
                if (_held.Count > 0 || _uncommitted.Count > 0 || _leader.HasChanges) return false;
                KafkaOffset start = new(_random.NextInt64(_logStart.Value, End.Value + 1));
                _committed = _committed.With(new ShareChange(ShareChangeKind.Start, Group) { Start = start });
                _leader = NewLeader();
                _finished.Clear();
                for (long at = 0; at < start.Value; at++) _finished.Add(at);
                return true;
        }
    }

    private void GiveBack(Func<Held, bool> isOver)
    {
        foreach ((long at, Held held) in _held.Where(one => isOver(one.Value)).ToList()) GiveBack(at, held);
    }

    private void GiveBack(long at, Held held)
    {
        _held.Remove(at);
        if (held.Deliveries >= ShareTerms.Default.MaxDeliveries) _unproposed.Add(at); // Archived.
    }

    private bool IsEmpty(long offset) =>
        _log.Exists(batch => !batch.HasRecords && batch.First.Value <= offset && offset < batch.Next.Value);

    private sealed record Held(ShareMember Member, int Deliveries, long UntilMs);
}
