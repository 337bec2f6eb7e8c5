using System.ComponentModel;
using System.Diagnostics;
using System.Net;

namespace Chronik.Server.Tests.Discovery;

/// <summary>Debian's DNS server knot with one zone, on a loopback port, in its own folder.</summary>
internal sealed class KnotServer : IDisposable
{
    public const string Name = "_chronik._tcp.c1.test";

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-dns-").FullName;
    private readonly Process _process;

    public KnotServer()
    {
        Endpoint = new IPEndPoint(IPAddress.Loopback, FreePort.Next());
        Directory.CreateDirectory(Path.Combine(_folder, "db"));
        Write([]);
        File.WriteAllText(Configuration, $"""
            server:
                listen: 127.0.0.1@{Endpoint.Port}
                rundir: {_folder}
            database:
                storage: {_folder}/db
            zone:
              - domain: c1.test
                file: {_folder}/zone
                zonefile-load: difference-no-serial
                journal-content: all
            """);
        _process = Start("knotd", "-c", Configuration);
    }

    /// <summary>Why the server cannot run here; null when it can.</summary>
    public static string? SkipReason { get; } = Missing();

    public IPEndPoint Endpoint { get; }

    private string Configuration => Path.Combine(_folder, "knot.conf");

    /// <summary>Replaces the records, and waits until the server returns the new ones.</summary>
    public async Task SetAsync(params string[] nodes)
    {
        Write(nodes);
        await Eventually.TrueAsync(() =>
        {
            if (_process.HasExited) throw new InvalidOperationException($"knotd at {Endpoint} has ended with code {_process.ExitCode}");
            using Process reload = Start("knotc", "-c", Configuration, "-b", "zone-reload", "c1.test");
            reload.WaitForExit();
            return reload.ExitCode == 0;
        });
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static string? Missing()
    {
        try
        {
            using Process version = Start("knotd", "--version");
            version.WaitForExit();
            return null;
        }
        catch (Win32Exception)
        {
            return "knotd is not installed (Debian package knot)";
        }
    }

    private static Process Start(string file, params string[] arguments)
    {
        Process process = Process.Start(
            new ProcessStartInfo(file, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        process.OutputDataReceived += (_, _) => { };
        process.ErrorDataReceived += (_, _) => { };
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private void Write(string[] nodes)
    {
        IEnumerable<string> records = nodes.Select(node => node.Split(':')).Select(node => $"_chronik._tcp 1 SRV 0 0 {node[1]} {node[0]}.");
        File.WriteAllLines(
            Path.Combine(_folder, "zone"),
            ["$ORIGIN c1.test.", "$TTL 1", "@ SOA ns.c1.test. admin.c1.test. 1 60 60 60 1", "@ NS ns", "ns A 127.0.0.1", .. records]);
    }
}

/// <summary>A test with a real DNS server; skipped with the reason where there is none.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class KnotFactAttribute : FactAttribute
{
    public KnotFactAttribute() => Skip = KnotServer.SkipReason;
}
