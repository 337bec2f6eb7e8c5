using System.ComponentModel;
using System.Diagnostics;
using Amazon.S3;
using Amazon.S3.Model;

namespace Chronik.ObjectStore.Tests;

/// <summary>MinIO on a loopback port, with one plain bucket in a temporary folder.</summary>
internal sealed class MinioServer : IDisposable
{
    public const string Bucket = "bucket";

    private const string User = "test";
    private const string Password = "test-password";

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-minio-").FullName;
    private readonly Process _process;

    private MinioServer(int port)
    {
        Address = new Uri($"http://127.0.0.1:{port}");
        AmazonS3Config config = new() { ServiceURL = $"{Address}", ForcePathStyle = true, MaxErrorRetry = 0 };
        Client = new AmazonS3Client(User, Password, config);
        _process = Start("server", $"{_folder}/data", "--address", Address.Authority, "--certs-dir", $"{_folder}/tls");
    }

    /// <summary>Why the server cannot run here; null when it can.</summary>
    public static string? SkipReason { get; } = Missing();

    public Uri Address { get; }

    /// <summary>For what an operator does with buckets.</summary>
    public AmazonS3Client Client { get; }

    public static async Task<MinioServer> StartAsync()
    {
        UseCredentials();
        MinioServer server = new(FreePort.Next());
        try
        {
            return await Eventually.SucceedsAsync(server.CreateBucketAsync);
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Sets the SDK's credentials in this process and its children. So the SDK looks for credentials nowhere else: in no file, and at no
    /// address of a cloud.
    /// </summary>
    public static void UseCredentials()
    {
        Environment.SetEnvironmentVariable("AWS_ACCESS_KEY_ID", User);
        Environment.SetEnvironmentVariable("AWS_SECRET_ACCESS_KEY", Password);
        Environment.SetEnvironmentVariable("AWS_REGION", "us-east-1");
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
    }

    public void Dispose()
    {
        Client.Dispose();
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task<MinioServer> CreateBucketAsync()
    {
        try
        {
            await Client.PutBucketAsync(new PutBucketRequest { BucketName = Bucket });
            return this;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or AmazonS3Exception)
        {
            throw new RetryException("MinIO is not ready", e);
        }
    }

    private static string? Missing()
    {
        try
        {
            using Process version = Start("--version");
            version.WaitForExit();
            return version.ExitCode == 0 ? null : "minio does not work here";
        }
        catch (Win32Exception)
        {
            return "minio is not installed (package minio-server of conda-forge)";
        }
    }

    private static Process Start(params string[] arguments)
    {
        ProcessStartInfo start = new("minio", arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["MINIO_ROOT_USER"] = User;
        start.Environment["MINIO_ROOT_PASSWORD"] = Password;
        start.Environment["MINIO_UPDATE"] = "off"; // Otherwise it asks its makers for a newer version.
        start.Environment["MINIO_BROWSER"] = "off"; // Otherwise its console listens on all addresses.
        Process process = Process.Start(start)!;
        process.OutputDataReceived += (_, _) => { };
        process.ErrorDataReceived += (_, _) => { };
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }
}

/// <summary>A test that needs an S3 server; skipped with the reason where there is none.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class MinioFactAttribute : FactAttribute
{
    public MinioFactAttribute() => Skip = MinioServer.SkipReason;
}
