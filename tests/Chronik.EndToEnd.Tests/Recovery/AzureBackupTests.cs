using Chronik.EndToEnd.Tests.Standalone;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>The executable with and without a store in Azure.</summary>
public sealed class AzureBackupTests
{
    private const string Store = "azure://account/backups/kafka-1?credentials=connection-string";
    private const string AzureAssembly = @"Azure\.|^(Microsoft\.Identity\.|System\.ClientModel|System\.Memory\.Data|Apache\.Arrow)";

    [AzuriteFact]
    [Trait("Tier", "2")]
    public async Task A_backup_in_a_container_is_tried_and_restored()
    {
        using AzuriteServer server = await AzuriteServer.StartAsync();
        Environment.SetEnvironmentVariable("AZURE_STORAGE_CONNECTION_STRING", server.ConnectionString); // No other test reads it.
        await using BrokerProcess old = new() { Arguments = { "--set", $"chronik.remote.store={Store}" } };
        await BackUpAsync(old);
        await RunAsync(old, "cluster verify");
        Assert.Contains("backup: azure://account/backups/kafka-1/ ", await RunAsync(old, "cluster status"));
        Assert.Contains("Azure.Storage.Blobs.dll", old.MappedFiles);
        old.Kill();
        Assert.DoesNotContain(server.Key, old.Log);

        await using BrokerProcess trial = new();
        await RestoreAsync(trial, $"--from {Store}");
        await using BrokerProcess fresh = new() { Arguments = { "--set", $"chronik.remote.store={Store}" } };
        await RestoreAsync(fresh, "--force");
    }

    [LinuxFact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_broker_with_another_store_loads_no_assembly_of_Azure()
    {
        await using BrokerProcess broker = new();
        string folder = Directory.CreateDirectory($"{broker.Data}-store").FullName;
        broker.Arguments.AddRange(["--set", $"chronik.remote.store={folder}"]);
        await BackUpAsync(broker);
        Assert.Contains("Chronik.ObjectStore.dll", broker.MappedFiles);
        Assert.All(broker.MappedFiles, file => Assert.DoesNotMatch(AzureAssembly, file));
    }

    [Theory]
    [InlineData("azure://account/backups?sig=SECRET")]
    [InlineData("'AccountName=account;AccountKey=SECRET'")]
    public async Task A_refused_start_does_not_repeat_a_pasted_secret(string store)
    {
        (int exitCode, string output, string error) = await BrokerProcess.RunAsync("--set", $"chronik.remote.store={store}");
        Assert.Equal(1, exitCode);
        Assert.Contains("chronik.remote.store", error);
        Assert.DoesNotContain("SECRET", output + error);
    }

    [LinuxFact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_refused_trial_does_not_log_a_pasted_secret()
    {
        await using BrokerProcess broker = new();
        await broker.StartAsync();
        Exception refused =
            await Assert.ThrowsAnyAsync<Exception>(() => RunAsync(broker, "cluster restore --from azure://account/backups?sig=SECRET"));
        Assert.Contains("Secrets belong in environment variables", refused.Message);
        await broker.SignalAsync("TERM");
        Assert.DoesNotContain("SECRET", broker.Log);
    }

    private static async Task BackUpAsync(BrokerProcess broker)
    {
        await broker.StartAsync();
        await RunAsync(broker, "topic create orders -c remote.storage.enable=true");
        await RunAsync(broker, "produce orders", "tea\n");
        await RunAsync(broker, "cluster backup");
    }

    private static async Task RestoreAsync(BrokerProcess broker, string options)
    {
        await broker.StartAsync();
        await RunAsync(broker, $"cluster restore {options}");
        Assert.Equal("tea\n", await RunAsync(broker, "consume orders"));
    }

    private static Task<string> RunAsync(BrokerProcess broker, string command, string? input = null) =>
        Shell.RunAsync(Shell.Chronik, [.. command.Split(' '), "-b", broker.Bootstrap], input);
}
