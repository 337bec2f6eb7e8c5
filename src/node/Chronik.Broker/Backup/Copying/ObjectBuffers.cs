namespace Chronik.Broker.Backup;

/// <summary>
/// The memory in which objects are made. It keeps a few arrays, so that steady uploads cause no garbage collections. The shared pool would
/// round each object up to twice its size, and keep far more. Thread-safe.
/// </summary>
/// <param name="keptBytes">The most that unused arrays may take.</param>
internal sealed class ObjectBuffers(long keptBytes)
{
    private const int SmallBytes = 64 << 10; // The garbage collector frees smaller arrays cheaply.

    private readonly Lock _lock = new();
    private readonly List<byte[]> _unused = []; // The oldest comes first.
    private long _unusedBytes;

    public byte[] Rent(int bytes)
    {
        lock (_lock)
        {
            // Takes the newest array that is large enough, and at most twice as large as needed.
            int found = _unused.FindLastIndex(array => array.Length >= bytes && array.Length / 2 <= bytes);
            if (found >= 0) return Take(found);
        }

        return GC.AllocateUninitializedArray<byte>(bytes);
    }

    public void Return(byte[] array)
    {
        if (array.Length < SmallBytes) return;
        lock (_lock)
        {
            _unused.Add(array);
            _unusedBytes += array.Length;
            while (_unusedBytes > keptBytes) Take(0);
        }
    }

    private byte[] Take(int index)
    {
        byte[] array = _unused[index];
        _unused.RemoveAt(index);
        _unusedBytes -= array.Length;
        return array;
    }
}
