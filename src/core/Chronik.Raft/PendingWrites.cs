using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Disk writes that are not durable yet, and how much of the log each of them makes durable.</summary>
internal sealed class PendingWrites
{
    private Write[] _ring = new Write[4]; // The length is a power of two, so "& (Length - 1)" wraps an index around.
    private int _head;
    private int _count;
    private ulong _lastHardStateWrite; // The last write with a hard state.

    public ulong Last { get; private set; }

    /// <summary>All writes up to this number are durable.</summary>
    public ulong Durable { get; private set; }

    public bool IsHardStateDurable => _lastHardStateWrite <= Durable;

    /// <summary>Adds a write that makes the log durable up to <paramref name="through"/>.</summary>
    public ulong Add(LogIndex through, bool carriesHardState)
    {
        if (_count == _ring.Length) Grow();
        Last++;
        _ring[(_head + _count) & (_ring.Length - 1)] = new Write(Last, through);
        _count++;
        if (carriesHardState) _lastHardStateWrite = Last;
        return Last;
    }

    /// <summary>Entries from <paramref name="index"/> on are truncated: pending writes only make the entries before it durable.</summary>
    public void TruncateFrom(LogIndex index)
    {
        for (int i = 0; i < _count; i++)
        {
            ref Write write = ref _ring[(_head + i) & (_ring.Length - 1)];
            if (write.Through >= index) write = write with { Through = index.Previous };
        }
    }

    /// <summary>Writes up to <paramref name="number"/> are durable. Returns the last entry that is durable with them.</summary>
    public LogIndex Complete(ulong number)
    {
        Invariant.Require(number > Durable && number <= Last);
        LogIndex through = LogIndex.Zero;
        while (_count > 0 && _ring[_head].Number <= number)
        {
            through = _ring[_head].Through;
            _head = (_head + 1) & (_ring.Length - 1);
            _count--;
        }

        Durable = number;
        return through;
    }

    private void Grow()
    {
        Write[] grown = new Write[_ring.Length * 2];
        for (int i = 0; i < _count; i++) grown[i] = _ring[(_head + i) & (_ring.Length - 1)];
        _ring = grown;
        _head = 0;
    }

    private readonly record struct Write(ulong Number, LogIndex Through);
}
