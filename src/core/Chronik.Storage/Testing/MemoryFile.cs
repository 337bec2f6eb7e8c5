namespace Chronik.Storage.Testing;

internal enum DiskOperation
{
    Create,

    Write,

    Truncate,

    Sync,

    Rename,

    Delete,

    SyncDirectory,
}

/// <summary>A file's content as readers see it, its content on disk, and the unsynced changes between the two.</summary>
internal sealed class MemoryFile(byte[] durable)
{
    private const int SectorBytes = 512;
    private const int PageBytes = 4096;
    private const int InputOutputError = 5;

    private readonly List<(long Position, byte[]? Bytes)> _unsynced = []; // Null bytes mean a truncation at the position.
    private Content _durable = new(durable);
    private Content _cached = new(durable);

    public long Length => _cached.Length;

    /// <summary>A position in the page that cannot be read; null if all can.</summary>
    public long? LostPosition { get; set; }

    public int Read(Span<byte> destination, long position)
    {
        if (LostPosition / PageBytes is { } page && position < (page + 1) * PageBytes && position + destination.Length > page * PageBytes)
            throw new IOException("Input/output error", InputOutputError);
        int count = (int)Math.Clamp(_cached.Length - position, 0, destination.Length);
        if (count > 0) _cached.Bytes.AsSpan((int)position, count).CopyTo(destination);
        return count;
    }

    public void Write(byte[] bytes, long position)
    {
        if (bytes.Length == 0) return;
        _unsynced.Add((position, bytes));
        _cached.Write(position, bytes);
    }

    public void SetLength(long length)
    {
        _unsynced.Add((length, null));
        _cached.Cut(length);
    }

    public void Sync()
    {
        foreach ((long position, byte[]? change) in _unsynced) _durable.Apply(position, change);
        _unsynced.Clear();
    }

    /// <summary>Writes a random part to disk, and marks everything as written.</summary>
    public void FailSync(Random random)
    {
        _durable = new Content(AfterPowerLoss(random));
        _unsynced.Clear();
    }

    public void DropCache()
    {
        _cached = new Content(_durable.Bytes.AsSpan(0, _durable.Length));
        foreach ((long position, byte[]? change) in _unsynced) _cached.Apply(position, change);
    }

    public void Flip(long position, int bit)
    {
        _cached.Bytes[position] ^= (byte)(1 << bit);
        if (position < _durable.Length) _durable.Bytes[position] ^= (byte)(1 << bit);
        foreach ((long from, byte[]? change) in _unsynced)
            if (change is not null && position >= from && position < from + change.Length) change[position - from] ^= (byte)(1 << bit);
    }

    /// <summary>The content after a power failure. Of each unsynced change, all, none or some sectors survive.</summary>
    public byte[] AfterPowerLoss(Random random, bool losesAll = false)
    {
        Content surviving = new(_durable.Bytes.AsSpan(0, _durable.Length));
        const int KeepsAll = 0;
        const int KeepsNone = 1; // In the two other modes, chance decides about each change.
        int mode = losesAll ? KeepsNone : random.Next(4);
        foreach ((long position, byte[]? change) in _unsynced)
        {
            bool survivesWhole = mode == KeepsAll || (mode != KeepsNone && random.Next(2) == 0);
            if (survivesWhole || change is null)
            {
                if (survivesWhole) surviving.Apply(position, change);
                continue;
            }

            if (mode == KeepsNone) continue;
            for (int at = 0; at < change.Length;)
            {
                int sector = (int)Math.Min(change.Length - at, SectorBytes - ((position + at) % SectorBytes));
                if (random.Next(2) == 0) surviving.Write(position + at, change.AsSpan(at, sector));
                at += sector;
            }
        }

        return surviving.Bytes.AsSpan(0, surviving.Length).ToArray();
    }

    private sealed class Content(ReadOnlySpan<byte> bytes)
    {
        private byte[] _bytes = bytes.ToArray();

        public byte[] Bytes => _bytes;

        public int Length { get; private set; } = bytes.Length;

        public void Apply(long position, byte[]? change)
        {
            if (change is null) Cut(position);
            else Write(position, change);
        }

        public void Write(long position, ReadOnlySpan<byte> change)
        {
            int end = checked((int)position + change.Length);
            if (end > _bytes.Length)
                Array.Resize(ref _bytes, Math.Max(end, Math.Min(_bytes.Length * 2, _bytes.Length + (8 << 20))));
            Length = Math.Max(Length, end);
            change.CopyTo(_bytes.AsSpan((int)position));
        }

        public void Cut(long to)
        {
            if (to >= Length) return;
            _bytes.AsSpan((int)to, Length - (int)to).Clear();
            Length = (int)to;
        }
    }
}

/// <summary>The names in a directory, and their unsynced changes.</summary>
internal sealed class MemoryDirectory
{
    private readonly List<Action<Dictionary<string, MemoryFile>>> _unsynced = [];
    private Dictionary<string, MemoryFile> _durable = new(StringComparer.Ordinal);

    public Dictionary<string, MemoryFile> Names { get; } = new(StringComparer.Ordinal);

    public bool Durable { get; set; }

    public void Restore(string name, MemoryFile file)
    {
        Names[name] = file;
        _durable[name] = file;
    }

    public void Set(string name, MemoryFile file) => Do(names => names[name] = file);

    public void Remove(string name) => Do(names => names.Remove(name));

    public void Rename(string from, string to, MemoryFile file) => Do(names =>
    {
        names.Remove(from);
        names[to] = file;
    });

    public void Sync()
    {
        _unsynced.Clear();
        _durable = new Dictionary<string, MemoryFile>(Names, StringComparer.Ordinal);
    }

    /// <summary>The names after a power failure: the first changes survive, the others are lost.</summary>
    public Dictionary<string, MemoryFile> AfterPowerLoss(Random random)
    {
        Dictionary<string, MemoryFile> names = new(_durable, StringComparer.Ordinal);
        int kept = random.Next(_unsynced.Count + 1);
        for (int i = 0; i < kept; i++) _unsynced[i](names);
        return names;
    }

    private void Do(Action<Dictionary<string, MemoryFile>> change)
    {
        change(Names);
        _unsynced.Add(change);
    }
}
