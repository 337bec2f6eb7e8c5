using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Holds a reference to the payload of every entry that is not applied yet, and releases each exactly once.</summary>
/// <param name="onDisk">How many entries a restart has found. They come first, and have no payload in memory.</param>
internal sealed class HeldPayloads(LogIndex before, int onDisk)
{
    private BufferSlice[] _ring = []; // Its length is a power of 2, so "& (Length - 1)" wraps an index around.
    private int _head;
    private int _count;
    private long _onDisk = onDisk;
    private LogIndex _before = before; // The entry before the first one held.

    public long Bytes { get; private set; }

    /// <summary>The last entry held. If none is held, the entry before the next one.</summary>
    public LogIndex Last => _before + _onDisk + _count;

    /// <summary>Retains the payload of the next entry.</summary>
    public void Add(LogIndex index, in BufferSlice payload)
    {
        Invariant.Require(index == Last.Next);
        if (_count == _ring.Length) Grow();
        payload.Retain();
        _ring[(_head + _count++) & (_ring.Length - 1)] = payload;
        Bytes += payload.Length;
    }

    /// <summary>Releases entries up to an index, which may be after the last one.</summary>
    public void ReleaseThrough(LogIndex index)
    {
        long withoutPayload = Math.Clamp(index - _before, 0, _onDisk);
        _onDisk -= withoutPayload;
        _before += withoutPayload;
        while (_count > 0 && _before < index)
        {
            ReleaseAt(_head);
            _head = (_head + 1) & (_ring.Length - 1);
            _count--;
            _before = _before.Next;
        }

        if (_count > 0) return;
        if (_before < index) _before = index;
        if (_ring.Length > 1024) _ring = []; // A slow disk has made it large.
        _head = 0;
    }

    public void TruncateFrom(LogIndex index)
    {
        while (_count > 0 && Last >= index) ReleaseAt((_head + --_count) & (_ring.Length - 1));
        _onDisk = Math.Clamp(index - _before.Next, 0, _onDisk);
    }

    private void ReleaseAt(int at)
    {
        Bytes -= _ring[at].Length;
        _ring[at].Release();
        _ring[at] = default;
    }

    private void Grow()
    {
        BufferSlice[] grown = new BufferSlice[Math.Max(4, _ring.Length * 2)];
        for (int i = 0; i < _count; i++) grown[i] = _ring[(_head + i) & (_ring.Length - 1)];
        _ring = grown;
        _head = 0;
    }
}
