namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>Publishes tests/programs/Worker with the package Chronik.Client.</summary>
[Collection(nameof(Installation))]
[Trait("Tier", "3")]
public sealed class ClientPackageTests(Installation user)
{
    private const long AddedBytesMax = 3_000_000;

    [VariableFact("CHRONIK_NATIVE_AOT")]
    public async Task The_package_adds_at_most_3_MB_to_a_worker()
    {
        string empty = user.CopyProgram("Worker");
        await File.WriteAllTextAsync(Path.Combine(empty, "Program.cs"), "Host.CreateApplicationBuilder(args).Build().Run();");
        await user.PublishAsync(empty, version: "");
        string worker = user.CopyProgram("Worker");
        await user.PublishAsync(worker, await user.InstallAsync());

        Assert.InRange(BytesOf(worker) - BytesOf(empty), 1, AddedBytesMax);
        string published = Installation.OutputOf(worker);
        Assert.Equal(
            ["Chronik.Client.dll", "Chronik.Model.dll", "Chronik.Protocol.dll"],
            Directory.GetFiles(published, "Chronik*").Select(Path.GetFileName).Order());
        Assert.All(Directory.GetFiles(published, "*.json"), file => Assert.DoesNotMatch("Akka\\b|AspNetCore", File.ReadAllText(file)));
    }

    [VariableFact("CHRONIK_NATIVE_AOT")]
    public async Task A_worker_is_published_with_Native_AOT_without_a_warning_and_runs()
    {
        string project = user.CopyProgram("Worker");
        string log = await user.PublishAsync(project, await user.InstallAsync(), "-p:PublishAot=true");
        Assert.False(log.Contains("warning", StringComparison.Ordinal) || log.Contains("ILC:", StringComparison.Ordinal), log);
        string worker = Path.Combine(Installation.OutputOf(project), "Worker");
        Assert.False(File.Exists($"{worker}.dll"));

        await using TlsBroker broker = new();
        await broker.StartAsync();
        string connection = $"--ConnectionStrings:chronik={broker.Bootstrap};Tls=true;CaFile={broker.CaFile};"
            + $"User=admin;Password='{TlsBroker.Password}';Timeout=00:01:00";
        Assert.Equal(
            """
            mail 0: none, 5000 characters
            mail 1: gzip, 5000 characters
            mail 2: snappy, 5000 characters
            mail 3: lz4, 5000 characters
            mail 4: zstd, 5000 characters
            conflict: expected 0, actual 1
            version 1: Anna has 3
            broadcast: 3

            """,
            await Shell.RunAsync(worker, connection));
        Assert.StartsWith("no start: The type Parcel ", await Shell.RunAsync(worker, connection, "--parcels=parcels"));
    }

    private static long BytesOf(string project) =>
        new DirectoryInfo(Installation.OutputOf(project)).GetFiles("*", SearchOption.AllDirectories).Sum(file => file.Length);
}
