using Chronik.Storage;
using Microsoft.Win32.SafeHandles;

namespace Chronik.ObjectStore;

/// <summary>Stores objects in a folder, on a disk of its own or mounted from another machine.</summary>
/// <remarks>An object is first written to an "unfinished" file with a temporary name, which gets its final name after the sync.</remarks>
internal sealed class FolderStore(string folder, IDisk disk) : IScannedStore
{
    private const string UnfinishedPrefix = ".unfinished-";
    private const int CreationAttempts = 3;

    public string Name => folder;

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) => Call(() =>
    {
        string path = PathOf(key);
        string parent = Path.GetDirectoryName(path)!;
        if (File.Exists(path)) return SyncIfSameContent(path, content);
        string unfinished = Path.Combine(parent, UnfinishedPrefix + Guid.NewGuid().ToString("N"));
        try
        {
            using (IDiskFile file = CreateWithFolder(unfinished))
            {
                HideFromOtherUsers(unfinished);
                file.Write(content.Span, 0);
                file.Sync();
            }

            if (!TryGiveFinalName(unfinished, path)) return SyncIfSameContent(path, content); // Another writer was faster.
            SyncParentFolders(path);
            return true;
        }
        finally
        {
            disk.Delete(unfinished);
        }
    }, cancellation);

    public byte[]? Read(string key, CancellationToken cancellation) => Call(() =>
    {
        try
        {
            return ReadFile(PathOf(key));
        }
        catch (Exception missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }, cancellation);

    public int? ReadPart(string key, long position, Memory<byte> buffer, CancellationToken cancellation) => Call<int?>(() =>
    {
        string path = PathOf(key);
        try
        {
            using SafeFileHandle file = FileRetry.Default.Run("read", path, () => File.OpenHandle(path));
            int count = 0;
            while (count < buffer.Length)
            {
                int read = RandomAccess.Read(file, buffer.Span[count..], position + count);
                if (read == 0) break;
                count += read;
            }

            return count;
        }
        catch (Exception missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }, cancellation);

    public bool Exists(string key, CancellationToken cancellation) => Call(() => IsFile(PathOf(key)), cancellation);

    public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) => this.ListInOrder(prefix, cancellation);

    public IEnumerable<StoredObject> ScanPages(string prefix, CancellationToken cancellation)
    {
        using IEnumerator<StoredObject[]> pages = Call(
            () => FilesBelow(prefix).Where(key => !IsUnfinished(key)).Select(Describe).Chunk(StoreScans.PageLength).GetEnumerator(),
            cancellation);
        while (Call(pages.MoveNext, cancellation))
            foreach (StoredObject found in pages.Current) yield return found;

        StoredObject Describe(string key)
        {
            cancellation.ThrowIfCancellationRequested();
            return new StoredObject(key, File.GetLastWriteTimeUtc(PathOf(key)));
        }
    }

    public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        DeletionFailures.DeleteEach(keys.Select(PathOf), path => Call(() =>
        {
            if (IsFile(path)) disk.Delete(path);
            return true;
        }, cancellation));
        foreach (string prefix in keys.Select(PrefixOf).Distinct()) DeleteEmptyFolders(prefix);
    }

    /// <remarks>If a write is still running, it fails when it tries to give the deleted file its final name.</remarks>
    public void DeleteUnfinished(string prefix, CancellationToken cancellation) => Call(() =>
    {
        foreach (string key in FilesBelow(prefix).Where(IsUnfinished).ToList())
        {
            cancellation.ThrowIfCancellationRequested();
            disk.Delete(PathOf(key));
            SyncNearestFolder(PrefixOf(key)); // The file may hold erased values, which must not return.
            DeleteEmptyFolders(PrefixOf(key));
        }

        return true;
    }, cancellation);

    public void Dispose()
    {
    }

    private static bool IsUnfinished(string key) => Path.GetFileName(key).StartsWith(UnfinishedPrefix, StringComparison.Ordinal);

    /// <summary>File.Exists would also say false where the folder cannot be read.</summary>
    private static bool IsFile(string path)
    {
        try
        {
            return !File.GetAttributes(path).HasFlag(FileAttributes.Directory);
        }
        catch (Exception missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
        {
            return false;
        }
    }

    private static string PrefixOf(string key) => key[..Math.Max(0, key.LastIndexOf('/'))];

    /// <summary>Another node may delete the folder while it is still empty.</summary>
    private IDiskFile CreateWithFolder(string path)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                return disk.Open(path, DiskOpen.CreateNew);
            }
            catch (Exception gone) when (gone is DirectoryNotFoundException or FileNotFoundException && attempt < CreationAttempts)
            {
                if (!Directory.Exists(folder)) throw;
            }
        }
    }

    /// <summary>Another node may have deleted the folder once it was empty.</summary>
    private void SyncNearestFolder(string prefix)
    {
        try
        {
            disk.SyncDirectory(PathOf(prefix));
        }
        catch (IOException) when (prefix.Length > 0 && !Directory.Exists(PathOf(prefix)))
        {
            SyncNearestFolder(PrefixOf(prefix));
        }
    }

    /// <summary>Otherwise each deleted partition would leave a folder. The few folders at the top stay.</summary>
    private void DeleteEmptyFolders(string prefix)
    {
        try
        {
            for (; prefix.Contains('/', StringComparison.Ordinal); prefix = PrefixOf(prefix))
            {
                if (Directory.EnumerateFileSystemEntries(PathOf(prefix)).Any()) return;
                Directory.Delete(PathOf(prefix));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Another node has filled or deleted the folder meanwhile.
        }
    }

    /// <summary>The names of all files with a prefix, written as keys.</summary>
    private IEnumerable<string> FilesBelow(string prefix)
    {
        string parent = Path.Combine(folder, prefix[..(prefix.LastIndexOf('/') + 1)]);
        try
        {
            return Directory.EnumerateFiles(parent, "*", SearchOption.AllDirectories)
                .Select(file => Path.GetRelativePath(folder, file).Replace(Path.DirectorySeparatorChar, '/'))
                .Where(key => key.StartsWith(prefix, StringComparison.Ordinal));
        }
        catch (DirectoryNotFoundException) when (Directory.Exists(folder))
        {
            return []; // The prefix has no objects. Directory.Exists would say the same of a folder that cannot be read.
        }
    }

    /// <summary>
    /// Takes a file's permissions for "others" away, because objects hold credentials and records. The permissions stay if others may write
    /// to the store's folder: nodes may then run as different users, and must read each other's files.
    /// </summary>
    private void HideFromOtherUsers(string path)
    {
        const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite;
        if (OperatingSystem.IsWindows() || File.GetUnixFileMode(folder).HasFlag(UnixFileMode.OtherWrite)) return;
        try
        {
            File.SetUnixFileMode(path, File.GetUnixFileMode(path) & ~Others);
        }
        catch (Exception refused) when (refused is UnauthorizedAccessException or IOException)
        {
            // Some mounted file systems have no modes. A disk that has failed also fails the write.
        }
    }

    /// <summary>Gives a file its final name; false if another file has that name.</summary>
    private static bool TryGiveFinalName(string unfinished, string path)
    {
        // Creating a hard link fails atomically if the name is taken. Null means that the file system has no hard links.
        if (!OperatingSystem.IsWindows() && Posix.TryLink(unfinished, path) is { } isLinked) return isLinked;
        try
        {
            // Only Windows checks and renames in one step. Elsewhere, two writers at the same moment may both succeed.
            FileRetry.Default.Run("create", path, () => FileRename.Move(unfinished, path, overwrite: false));
            return true;
        }
        catch (IOException) when (File.Exists(path))
        {
            return false;
        }
    }

    private static byte[] ReadFile(string path) => FileRetry.Default.Run("read", path, () => File.ReadAllBytes(path));

    /// <summary>Returns true if an existing file has this content, after making the file's name durable.</summary>
    private bool SyncIfSameContent(string path, ReadOnlyMemory<byte> content)
    {
        if (!ReadFile(path).AsSpan().SequenceEqual(content.Span)) return false;
        SyncParentFolders(path); // The file's writer may not have synced the folders yet.
        return true;
    }

    /// <summary>Makes the names on the path to an object durable, before the store reports that the object exists.</summary>
    private void SyncParentFolders(string path)
    {
        int rootLength = folder.TrimEnd('/').Length;
        for (string? name = Path.GetDirectoryName(path); name?.Length >= rootLength; name = Path.GetDirectoryName(name))
            disk.SyncDirectory(name);
    }

    private string PathOf(string key) => Path.Combine(folder, key);

    private T Call<T>(Func<T> call, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (!Directory.Exists(folder))
            throw new ObjectStoreException(
                $"there is no folder {folder}. Create or mount it, or correct its name in chronik.remote.store or --from.");
        try
        {
            return call();
        }
        catch (UnauthorizedAccessException denied)
        {
            throw new ObjectStoreException($"{folder}: {denied.Message} The broker's user needs to read and write there.", denied);
        }
        catch (IOException failure)
        {
            throw new ObjectStoreException($"{folder}: {failure.Message}", failure) { IsTransient = true };
        }
    }
}
