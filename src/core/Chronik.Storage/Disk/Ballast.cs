namespace Chronik.Storage;

/// <summary>
/// A file that only reserves space. The node deletes it when the disk is full. The freed space is enough to start, to elect leaders and to
/// delete topics. While the disk fills up, the node creates the file again.
/// </summary>
/// <remarks>It holds random bytes, because some file systems store no zeros. Only <see cref="Release"/> is thread-safe.</remarks>
internal sealed class Ballast(IDisk disk, string directory, long length)
{
    public const string Name = "ballast";

    private const int StepBytes = 1 << 20;

    private readonly Lock _lock = new();
    private readonly string _path = Path.Combine(directory, Name);
    private bool? _isThere;

    /// <summary>True if the file is configured but does not exist.</summary>
    public bool IsMissing => length > 0 && !Exists;

    private bool Exists
    {
        get { lock (_lock) return _isThere ??= disk.FileExists(_path); }
    }

    /// <summary>Deletes the file to free its space. Returns false if it did not exist.</summary>
    public bool Release()
    {
        lock (_lock)
        {
            _isThere ??= disk.FileExists(_path);
            if (!_isThere.Value) return false;
            disk.Delete(_path);
            _isThere = false;
            return true;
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
                _isThere = true;
            }
            catch (IOException)
            {
                if (disk.FileExists(_path)) disk.Delete(_path);
            }
        }
    }
}
