namespace Chronik.Client;

/// <summary>Reads a file that another program may replace. On Windows, File.ReadAllBytes would make that program fail.</summary>
internal static class ReplaceableFile
{
    public static byte[] ReadAllBytes(string path)
    {
        using FileStream file = Open(path);
        using MemoryStream content = new();
        file.CopyTo(content);
        return content.ToArray();
    }

    public static FileStream Open(string path) => new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
}
