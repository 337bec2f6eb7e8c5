using System.Diagnostics;
using Npgsql;

namespace Chronik.Benchmarks;

/// <summary>Debian's PostgreSQL with default settings, which include fsync, in a temporary folder.</summary>
internal sealed class Postgres : IDisposable
{
    private readonly string _folder = Path.Combine(Path.GetTempPath(), $"measure-postgres-{Guid.NewGuid():N}");
    private readonly int _port = Machine.FreePort();

    public Postgres()
    {
        Run("initdb", "--username=measure", "--auth=trust", "--locale=C", "--encoding=UTF8", "--no-sync");
        Run("pg_ctl", "start", "-l", Path.Combine(_folder, "log"), "-o", $"-h 127.0.0.1 -p {_port} -k {_folder}");
    }

    /// <summary>The pool stays below the server's limit of 100 connections.</summary>
    public string ConnectionString => $"Host=127.0.0.1;Port={_port};Username=measure;Database=postgres;Maximum Pool Size=90";

    /// <summary>Gives the planner its statistics, and ends the background work of a fill before a measurement begins.</summary>
    public async Task SettleAsync()
    {
        await ExecuteAsync("VACUUM ANALYZE");
        await ExecuteAsync("CHECKPOINT");
    }

    private async Task ExecuteAsync(string sql)
    {
        await using NpgsqlConnection connection = new(ConnectionString);
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(sql, connection) { CommandTimeout = 0 };
        await command.ExecuteNonQueryAsync();
    }

    public void Dispose()
    {
        Run("pg_ctl", "stop", "--mode=immediate");
        Directory.Delete(_folder, recursive: true);
    }

    private void Run(string tool, params string[] arguments)
    {
        string program = Path.Combine(Directory.GetDirectories("/usr/lib/postgresql").Max()!, "bin", tool);
        using Process process = Process.Start(new ProcessStartInfo(program, ["-D", _folder, .. arguments])
        {
            UserName = Environment.IsPrivilegedProcess ? "postgres" : "", // PostgreSQL needs an unprivileged user.
            WorkingDirectory = Path.GetTempPath(),
            RedirectStandardOutput = true,
        })!;
        process.WaitForExit();
        if (process.ExitCode != 0) throw new IOException($"{tool} has failed: {process.StandardOutput.ReadToEnd()}");
    }
}
