using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// Where each leader epoch begins in a partition (KIP-101, KIP-279). Immutable. The partition's checkpoint stores it; later epochs return
/// when the entries after the checkpoint are applied again.
/// </summary>
internal sealed class EpochHistory
{
    public static readonly EpochHistory Empty = new([]);

    private readonly ImmutableArray<EpochStart> _starts;

    public EpochHistory(ImmutableArray<EpochStart> starts)
    {
        for (int i = 1; i < starts.Length; i++) Invariant.Require(starts[i - 1].Epoch.Value < starts[i].Epoch.Value);
        _starts = starts;
    }

    /// <summary>Oldest first.</summary>
    public ImmutableArray<EpochStart> Starts => _starts;

    /// <summary>Returns the same object if the history already has the epoch.</summary>
    public EpochHistory With(LeaderEpoch epoch, KafkaOffset start) =>
        _starts.Length > 0 && _starts[^1].Epoch.Value >= epoch.Value ? this : new EpochHistory(_starts.Add(new EpochStart(epoch, start)));

    /// <summary>Adds a batch that may lie before those that the history knows.</summary>
    internal EpochHistory WithEarlier(LeaderEpoch epoch, KafkaOffset start)
    {
        int at = 0;
        while (at < _starts.Length && _starts[at].Epoch.Value < epoch.Value) at++;
        EpochStart added = new(epoch, start);
        if (at == _starts.Length || _starts[at].Epoch != epoch) return new EpochHistory(_starts.Insert(at, added));
        return _starts[at].Start <= start ? this : new EpochHistory(_starts.SetItem(at, added));
    }

    /// <summary>Drops the epochs that end at or before <paramref name="logStart"/>.</summary>
    public EpochHistory From(KafkaOffset logStart)
    {
        int first = 0;
        while (first + 1 < _starts.Length && _starts[first + 1].Start <= logStart) first++;
        return first == 0 ? this : new EpochHistory(_starts.RemoveRange(0, first));
    }

    /// <summary>
    /// Finds the largest epoch at or below <paramref name="requested"/> and the offset where it ends. Returns (-1, -1) if the request is
    /// above <paramref name="current"/>, the epoch of the leader that answers. An epoch older than all known ones ends where the first one
    /// begins: a consumer at the log's start whose last record was deleted has lost nothing, and must not be reset.
    /// </summary>
    public (LeaderEpoch Epoch, KafkaOffset End) EndOffsetFor(LeaderEpoch requested, LeaderEpoch current, KafkaOffset logEnd)
    {
        if (requested == current) return (current, logEnd);
        if (requested.Value > current.Value || requested.Value < 0) return (LeaderEpoch.Unknown, KafkaOffset.Unknown);
        for (int i = _starts.Length - 1; i >= 0; i--)
            if (_starts[i].Epoch.Value <= requested.Value)
                return (_starts[i].Epoch, i + 1 < _starts.Length ? _starts[i + 1].Start : logEnd);
        return (requested, _starts.Length > 0 ? _starts[0].Start : logEnd);
    }

    /// <summary>The epoch of the batch that holds <paramref name="offset"/>; unknown before the first epoch.</summary>
    public LeaderEpoch EpochAt(KafkaOffset offset)
    {
        for (int i = _starts.Length - 1; i >= 0; i--)
            if (_starts[i].Start <= offset)
                return _starts[i].Epoch;
        return LeaderEpoch.Unknown;
    }
}

internal readonly record struct EpochStart(LeaderEpoch Epoch, KafkaOffset Start);
