using System.Runtime;

namespace Chronik.Server;

/// <summary>
/// Remembers in the user's cache folder which methods a start had to compile. The next start compiles them on a second processor before
/// they are needed, and is ready about a quarter sooner (.NET's multicore JIT). A folder that cannot be used only costs that gain.
/// </summary>
/// <remarks>
/// A start takes the profile out of the cache, and puts a new one there when it is ready. So two processes never write one file, and a
/// damaged profile is used at most once.
/// </remarks>
internal sealed class StartProfile : IDisposable
{
    private const string Name = "start.profile";

    private readonly string _cachedFile;
    private readonly string _ownFile;

    private StartProfile(string folder)
    {
        _cachedFile = Path.Combine(folder, Name);
        _ownFile = Path.Combine(folder, Path.GetRandomFileName());
        if (File.Exists(_cachedFile)) Try(() => File.Move(_cachedFile, _ownFile));
        ProfileOptimization.SetProfileRoot(folder);
        ProfileOptimization.StartProfile(Path.GetFileName(_ownFile));
        if (File.Exists(_ownFile)) Try(() => File.Delete(_ownFile)); // .NET has read the file.
    }

    /// <summary>Null for a user without a cache folder.</summary>
    public static StartProfile? Begin()
    {
        string? cache = Environment.GetEnvironmentVariable(OperatingSystem.IsWindows() ? "LOCALAPPDATA" : "XDG_CACHE_HOME");
        if (string.IsNullOrEmpty(cache) && Environment.GetEnvironmentVariable("HOME") is { Length: > 0 } home)
            cache = Path.Combine(home, ".cache");
        return Path.IsPathRooted(cache) ? new StartProfile(Path.Combine(cache, "chronik")) : null;
    }

    /// <summary>Ends the recording of a start that has succeeded, and keeps it for the next one.</summary>
    public void Keep() => Try(() =>
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_ownFile)!);
        ProfileOptimization.StartProfile(null); // Ends the recording.
        File.Move(_ownFile, _cachedFile, overwrite: true);
    });

    public void Dispose()
    {
        ProfileOptimization.StartProfile(null); // Ends the recording.
        Try(() => File.Delete(_ownFile));
    }

    private static void Try(Action step)
    {
        try
        {
            step();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The folder is missing or read-only, or another start was faster.
        }
    }
}
