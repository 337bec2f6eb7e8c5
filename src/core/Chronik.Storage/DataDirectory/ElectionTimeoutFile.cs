using System.Globalization;

namespace Chronik.Storage;

/// <summary>The longest election timeout in the cluster, for the node's next start.</summary>
internal sealed class ElectionTimeoutFile(IDisk disk, string directory)
{
    private const string Name = "election-timeout.properties";
    private const string Key = "longest.ms";

    /// <summary>Null without a file.</summary>
    /// <exception cref="StorageException">The file is damaged.</exception>
    public long? ReadMs()
    {
        string path = Path.Combine(directory, Name);
        if (!disk.FileExists(path)) return null;
        return long.TryParse(IdentityFile.Parse(disk, path).GetValueOrDefault(Key), CultureInfo.InvariantCulture, out long ms)
            ? ms
            : throw new StorageException($"{path} lacks {Key}. Delete the file, wait for an election timeout, and start again");
    }

    /// <summary>False if the disk refuses.</summary>
    public bool TryWrite(long ms)
    {
        try
        {
            IdentityFile.Replace(disk, directory, Name, $"{Key}={ms}\n");
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
