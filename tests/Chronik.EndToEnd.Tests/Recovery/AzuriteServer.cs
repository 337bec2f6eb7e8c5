using System.Diagnostics;
using System.Security.Cryptography;
using Azure;
using Azure.Storage.Blobs;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>Azure's emulator on a loopback port, with one container in memory.</summary>
internal sealed class AzuriteServer : IDisposable
{
    private const string Program = "azurite-blob";

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-azurite-").FullName;
    private readonly Process _process;

    private AzuriteServer(int port)
    {
        Endpoint = $"http://127.0.0.1:{port}/account";
        BlobClientOptions options = new(BlobClientOptions.ServiceVersion.V2025_01_05) { Retry = { MaxRetries = 0 } };
        Container = new BlobContainerClient(ConnectionString, "backups", options);
        string[] arguments =
            ["--blobHost", "127.0.0.1", "--blobPort", $"{port}", "--inMemoryPersistence", "--disableTelemetry", "--silent"];
        ProcessStartInfo start = new(Program, arguments) { RedirectStandardOutput = true, WorkingDirectory = _folder };
        start.Environment["AZURITE_ACCOUNTS"] = $"account:{Key}";
        _process = Process.Start(start)!;
        _process.BeginOutputReadLine();
    }

    /// <summary>Why the server cannot run here; null when it can.</summary>
    public static string? SkipReason { get; } = IsInstalled() ? null : $"{Program} is not installed (package azurite of npm)";

    public string Endpoint { get; }

    public string Key { get; } = Convert.ToBase64String(RandomNumberGenerator.GetBytes(64));

    public string ConnectionString => $"DefaultEndpointsProtocol=http;AccountName=account;AccountKey={Key};BlobEndpoint={Endpoint}";

    /// <summary>For what an operator does with the container.</summary>
    public BlobContainerClient Container { get; }

    public static async Task<AzuriteServer> StartAsync()
    {
        AzuriteServer server = new(FreePort.Next());
        try
        {
            return await Eventually.SucceedsAsync(server.CreateContainerAsync);
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Only looks for the file, because the program needs seconds to print its version.</summary>
    private static bool IsInstalled() => !OperatingSystem.IsWindows()
        && (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Any(folder => File.Exists(Path.Combine(folder, Program)));

    private async Task<AzuriteServer> CreateContainerAsync()
    {
        try
        {
            await Container.CreateIfNotExistsAsync();
            return this;
        }
        catch (RequestFailedException e) when (!_process.HasExited)
        {
            throw new RetryException("Azurite is not ready", e);
        }
    }
}

/// <summary>A test that needs Azure's emulator; skipped with the reason where there is none.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class AzuriteFactAttribute : FactAttribute
{
    public AzuriteFactAttribute() => Skip = AzuriteServer.SkipReason;
}
