using System.IO.MemoryMappedFiles;
using Chronik.EndToEnd.Tests.Clusters.Processes;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>
/// The clocks of the nodes and of their store, which the test sets ahead (fastclock.c). To the nodes, that looks as if their machines had
/// slept: each timer that has become due fires once. The clients keep the real time.
/// </summary>
internal sealed class FastClock : IDisposable
{
    /// <summary>
    /// An option of the nodes. Without it, Akka.Remote takes each step of the clock for a silent connection and closes it. The requests
    /// on their way are then lost, and the test would spend most of its time on their timeouts.
    /// </summary>
    public static readonly string[] Settings = ["--set", "akka.remote.transport-failure-detector.acceptable-heartbeat-pause=20d"];

    private readonly string _file;
    private readonly string _library;
    private readonly MemoryMappedViewAccessor _seconds;

    private FastClock(string file, string library)
    {
        (_file, _library) = (file, library);
        using MemoryMappedFile shared = MemoryMappedFile.CreateFromFile(file, FileMode.CreateNew, null, sizeof(long));
        _seconds = shared.CreateViewAccessor();
    }

    /// <summary>How far the nodes are ahead of the real time.</summary>
    public TimeSpan Ahead => TimeSpan.FromSeconds(_seconds.ReadInt64(0));

    public DateTimeOffset Now => DateTimeOffset.UtcNow + Ahead;

    /// <remarks>
    /// The broker's own imports from "libc" would pass a preloaded library by. For them, .NET first tries to load "libc.so", and the
    /// system answers with a library that it has loaded under this name.
    /// </remarks>
    public static async Task<FastClock> CreateAsync(string folder) =>
        new(Path.Combine(folder, "clock"), await PreloadLibrary.CompileAsync("Year/fastclock.c", "-Wl,-soname,libc.so"));

    /// <summary>The node uses this clock from its next start on.</summary>
    public void Install(NodeProcess node)
    {
        node.Preload = _library;
        node.Variables["FAST_CLOCK_FILE"] = _file;
    }

    public void Advance(TimeSpan time) => _seconds.Write(0, (long)(Ahead + time).TotalSeconds);

    public void Dispose() => _seconds.Dispose();
}
