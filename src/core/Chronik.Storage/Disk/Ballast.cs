namespace Chronik.Storage;

/// <summary>
/// A file that only reserves space. The node deletes it when the disk is full. The freed space is enough to start, to elect leaders and to
/// delete topics. While the disk fills up, the node creates the file again.
/// </summary>
/// <remarks>It holds random bytes, because some file systems store no zeros. Thread-safe.</remarks>
internal sealed class Ballast(IDisk disk, string directory, long length)
{
    public const string Name = "ballast";

    private const int StepBytes = 1 << 20;
    private const long Unknown = -1;

    private readonly Lock _lock = new();
    private readonly string _path = Path.Combine(directory, Name);
    private long _bytes = Unknown;

    /// <summary>True if the file is configured, but does not exist or is too short.</summary>
    public bool IsMissing => length > 0 && Bytes < length;

    private long Bytes
    {
        get
        {
            // Appends ask, and must not wait for the lock while the file is written.
            if (Volatile.Read(ref _bytes) == Unknown) Interlocked.CompareExchange(ref _bytes, Measure(), Unknown);
            return Volatile.Read(ref _bytes);
        }
    }

    /// <summary>Deletes the file to free its space. Returns false if it did not exist, or if the disk has refused.</summary>
    public bool Release()
    {
        lock (_lock)
        {
            try
            {
                bool exists = disk.FileExists(_path); // An operator may have deleted it.
                if (exists) disk.Delete(_path);
                Volatile.Write(ref _bytes, 0);
                return exists;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return false; // The caller handles a shortage already, and tries again.
            }
        }
    }

    /// <summary>Creates the file. On failure it deletes the incomplete one and does not throw.</summary>
    public void Make()
    {
        lock (_lock)
        {
            try
            {
                using IDiskFile file = disk.Open(_path, DiskOpen.Replace);
                byte[] step = new byte[StepBytes];
                Random.Shared.NextBytes(step);
                for (long position = 0; position < length; position += step.Length)
                    file.Write(step.AsSpan(0, (int)Math.Min(step.Length, length - position)), position);
                Volatile.Write(ref _bytes, length);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                Release();
            }
        }
    }

    private long Measure()
    {
        try
        {
            if (!disk.FileExists(_path)) return 0;
            using IDiskFile file = disk.Open(_path, DiskOpen.Read);
            return file.Length;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return length; // Making it again would free its space for a moment, and could fail, too.
        }
    }
}
