using System.ComponentModel;
using System.Diagnostics;

namespace Chronik.ObjectStore.Tests;

/// <summary>moto's S3 server on a loopback port, with one bucket in memory.</summary>
internal sealed class MotoServer : IDisposable
{
    public const string Bucket = "bucket";

    private readonly Process _process;

    private MotoServer(int port)
    {
        Address = new Uri($"http://127.0.0.1:{port}");
        _process = Start("-H", "127.0.0.1", "-p", $"{port}");
    }

    /// <summary>Why the server cannot run here; null when it can.</summary>
    public static string? SkipReason { get; } = Missing();

    public Uri Address { get; }

    public static async Task<MotoServer> StartAsync()
    {
        UseCredentials();
        MotoServer server = new(FreePort.Next());
        using HttpClient http = new();
        return await Eventually.SucceedsAsync(async () =>
        {
            try
            {
                using HttpResponseMessage made = await http.PutAsync(new Uri(server.Address, Bucket), null);
                made.EnsureSuccessStatusCode();
                return server;
            }
            catch (HttpRequestException e)
            {
                throw new RetryException("moto does not answer", e);
            }
        });
    }

    /// <summary>
    /// Sets the SDK's credentials in this process and its children. So the SDK looks for credentials nowhere else: in no file, and at no
    /// address of a cloud.
    /// </summary>
    public static void UseCredentials()
    {
        Environment.SetEnvironmentVariable("AWS_ACCESS_KEY_ID", "test");
        Environment.SetEnvironmentVariable("AWS_SECRET_ACCESS_KEY", "test");
        Environment.SetEnvironmentVariable("AWS_REGION", "us-east-1");
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
    }

    private static string? Missing()
    {
        try
        {
            using Process help = Start("--help");
            help.WaitForExit();
            return help.ExitCode == 0 ? null : "moto_server does not work here";
        }
        catch (Win32Exception)
        {
            return "moto_server is not installed (Python package moto[server])";
        }
    }

    private static Process Start(params string[] arguments)
    {
        Process process = Process.Start(
            new ProcessStartInfo("moto_server", arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        process.OutputDataReceived += (_, _) => { };
        process.ErrorDataReceived += (_, _) => { };
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }
}

/// <summary>A test that needs an S3 server; skipped with the reason where there is none.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class MotoFactAttribute : FactAttribute
{
    public MotoFactAttribute() => Skip = MotoServer.SkipReason;
}
