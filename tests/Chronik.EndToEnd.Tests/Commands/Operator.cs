namespace Chronik.EndToEnd.Tests.Commands;

/// <summary>A person with a folder, profiles, <c>chronik</c> and Kafka's tools. Words of a command line are separated by spaces.</summary>
internal sealed class Operator : IDisposable
{
    public const string Password = "admins-password";

    public string Folder { get; } = Directory.CreateTempSubdirectory("chronik-operator-").FullName;

    /// <summary>The broker for Kafka's tools.</summary>
    public string Broker { get; private set; } = "";

    public void Dispose() => Directory.Delete(Folder, recursive: true);

    public string Write(string name, string text)
    {
        string file = Path.Combine(Folder, name);
        File.WriteAllText(file, text);
        return file;
    }

    /// <summary>From now on, both kinds of commands log in as admin.</summary>
    public Task LogInAsync(string broker)
    {
        Broker = broker;
        Write("admin.properties", $"""
            security.protocol=SASL_PLAINTEXT
            sasl.mechanism=SCRAM-SHA-512
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="{Password}";
            """);
        return RunAsync($"profile create admin -b {broker} --user admin --password-file -", Password);
    }

    /// <exception cref="InvalidOperationException">The command fails.</exception>
    public Task<string> RunAsync(string command, string? input = null) =>
        Shell.RunAsync("env", [$"CHRONIK_PROFILES={Path.Combine(Folder, "profiles")}", Shell.Chronik, .. command.Split(' ')], input);

    /// <summary>Repeats a command until it succeeds and prints all these texts: a change reaches other brokers a moment later.</summary>
    public Task ShowsAsync(string command, params string[] texts) => Eventually.GetAsync(async () =>
    {
        try
        {
            return await RunAsync(command);
        }
        catch (InvalidOperationException e)
        {
            throw new RetryException(e.Message);
        }
    }, output => texts.All(output.Contains), $"{command} shows {string.Join(" | ", texts)}");

    public async Task<string> RefusalAsync(string command, string? input = null) =>
        (await Assert.ThrowsAsync<InvalidOperationException>(() => RunAsync(command, input))).Message;

    /// <param name="tool">The main class of one of Kafka's tools.</param>
    public Task<string> KafkaAsync(string tool, string arguments) => Shell.RunAsync("java",
    [
        .. Installed.JavaOptions, tool, "--bootstrap-server", Broker, "--command-config", Path.Combine(Folder, "admin.properties"),
        .. arguments.Split(' '),
    ]);
}
