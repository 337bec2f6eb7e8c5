using System.Diagnostics;
using System.Globalization;
using Chronik.Storage;

namespace Chronik.Cli;

/// <summary>One node of a local cluster: its addresses, its files and its process.</summary>
internal sealed class LocalNode(LocalCluster cluster, int id, string kafka, string http)
{
    private const int LastLines = 5;

    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    public int Id => id;

    /// <summary>The address for Kafka clients, as HOST:PORT.</summary>
    public string Kafka => kafka;

    /// <summary>The address of health and metrics, as HOST:PORT.</summary>
    public string Http => http;

    public string Addresses => $"kafka {kafka}, http://{http}";

    public string Folder { get; } = Path.Combine(cluster.Folder, id.ToString(CultureInfo.InvariantCulture));

    /// <summary>The node's data folder.</summary>
    public string DataFolder => Path.GetFullPath(Path.Combine(Folder, "data"));

    /// <summary>The file with the node's output.</summary>
    public string LogFile => Path.GetFullPath(Path.Combine(Folder, "log"));

    /// <summary>True if the node was ever started.</summary>
    public bool Exists => Directory.Exists(Folder);

    /// <summary>Null if the node is not running.</summary>
    public LocalProcess? Process => LocalProcess.Read(PidFile);

    /// <exception cref="CommandException">The node is not running.</exception>
    public LocalProcess RunningProcess => Process ?? throw new CommandException($"node {id} does not run");

    private string PidFile => Path.Combine(Folder, "pid");

    private string PausedFile => Path.Combine(Folder, "paused");

    public void Start()
    {
        Directory.CreateDirectory(Folder);
        File.Delete(PausedFile);
        // On Windows, a node that was just killed holds its log until its process has ended.
        FileRetry.Default.Run("open", LogFile, () => File.AppendAllText(LogFile, $"--- started {DateTime.Now:yyyy-MM-dd HH:mm:ss}\n"));
        LocalProcess.Start(LogFile, cluster.ArgumentsOf(this)).Write(PidFile);
    }

    /// <summary>Waits until the node serves clients.</summary>
    /// <exception cref="CommandException">The node has ended, or does not serve clients in time.</exception>
    public async Task WaitUntilReadyAsync()
    {
        long start = Stopwatch.GetTimestamp();
        while (!await ServesAsync().ConfigureAwait(false))
        {
            if (Process is null)
                throw new CommandException($"node {id} has ended:\n{string.Join('\n', File.ReadLines(LogFile).TakeLast(LastLines))}");
            if (Stopwatch.GetElapsedTime(start) > NodeTimeout)
                throw new CommandException($"node {id} does not serve after {NodeTimeout.TotalSeconds} s; see: chronik local logs {id}");
            await Task.Delay(Interval).ConfigureAwait(false);
        }
    }

    /// <summary>Stops the node cleanly, and kills it if that takes too long. Its data stays.</summary>
    public async Task StopAsync()
    {
        if (Process is { } process)
        {
            process.Resume();
            process.Terminate();
            long start = Stopwatch.GetTimestamp();
            while (process.IsRunning)
            {
                if (Stopwatch.GetElapsedTime(start) > NodeTimeout) process.Kill();
                await Task.Delay(Interval).ConfigureAwait(false);
            }
        }

        FileRetry.Default.Run("delete", PidFile, () => File.Delete(PidFile));
        File.Delete(PausedFile);
    }

    public void Pause()
    {
        RunningProcess.Pause();
        File.WriteAllText(PausedFile, "");
    }

    public void Resume()
    {
        RunningProcess.Resume();
        File.Delete(PausedFile);
    }

    public async Task<string> StateAsync()
    {
        if (Process is not { } process) return "down";
        if (File.Exists(PausedFile)) return $"paused, process {process.Id}";
        string state = await ServesAsync().ConfigureAwait(false) ? "serves" : "not ready";
        return $"{state}, process {process.Id}";
    }

    public async Task CopyLogAsync(TextWriter output, bool follows)
    {
        using FileStream log = new(LogFile, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        using StreamReader reader = new(log);
        do
        {
            await output.WriteAsync(await reader.ReadToEndAsync());
            if (follows) await Task.Delay(Interval); // The loop ends with Ctrl-C.
        }
        while (follows);
    }

    private async Task<bool> ServesAsync()
    {
        using HttpClient client = new(new SocketsHttpHandler { Proxy = OutboundProxy.Default }) { Timeout = TimeSpan.FromSeconds(2) };
        try
        {
            using HttpResponseMessage answer = await client.GetAsync(new Uri($"http://{http}/health/ready")).ConfigureAwait(false);
            return answer.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return false;
        }
    }
}
