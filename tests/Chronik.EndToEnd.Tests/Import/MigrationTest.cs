using Chronik.EndToEnd.Tests.Clusters.Processes;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>
/// Three nodes of Apache Kafka and three of Chronik, with TLS, logins and ACLs, and the commands of docs/migrate/from-kafka.md.
/// </summary>
public abstract class MigrationTest : IAsyncLifetime
{
    private readonly List<(string Name, Background Program)> _programs = [];

    protected MigrationTest(ITestOutputHelper output)
    {
        Output = output;
        AtKafka = new Side(Folder, "kafka");
        AtChronik = new Side(Folder, "chronik");
        KafkaNodes = new KafkaNodes(Folder, AtKafka);
        Guide = new MigrationGuide(Folder, AtKafka, AtChronik, output);
        ChronikNodes = new TestCluster(Side.Nodes, PlaceOf,
        [
            .. ImportedTopic.Settings, "--set", "chronik.kafka.acls=on", "--set", "chronik.broker.super.users=User:admin;User:ANONYMOUS",
            "--set", $"chronik.admin-password-file={PasswordFile}", "--set", $"chronik.broker.ssl.keystore.location={AtChronik.Keystore}",
        ]);
    }

    private protected string Folder { get; } = Directory.CreateTempSubdirectory("chronik-migration-").FullName;

    private protected ITestOutputHelper Output { get; }

    private protected Side AtKafka { get; }

    private protected Side AtChronik { get; }

    private protected KafkaNodes KafkaNodes { get; }

    private protected TestCluster ChronikNodes { get; }

    private protected MigrationGuide Guide { get; }

    /// <summary>The one that was started last.</summary>
    private protected Background Importer { get; private set; } = null!;

    private string PasswordFile => Path.Combine(Folder, "password");

    public Task InitializeAsync() => File.WriteAllTextAsync(PasswordFile, Side.Password);

    public async Task DisposeAsync()
    {
        _programs.ForEach(one => one.Program.Dispose());
        KafkaNodes.Dispose();
        await ChronikNodes.DisposeAsync();
        Directory.Delete(Folder, recursive: true);
        foreach ((string name, Background program) in _programs) Output.WriteLine($"== {name}\n{program.Output}");
        Output.WriteLine($"{KafkaNodes.Story()}\n{ChronikNodes.Story()}");
    }

    private protected async Task StartClustersAsync()
    {
        await KafkaNodes.FormatAsync();
        await KafkaNodes.StartAllAsync();
        await ChronikNodes.StartAllAsync();
    }

    private protected async Task CreateProfilesAsync()
    {
        foreach (string step in (string[])["profile create kafka", "profile create chronik", "profile use"]) await Guide.RunAsync(step);
    }

    private protected void StartImporter() => Importer = Keep("importer", Guide.Start("import run"));

    /// <summary>Ends a program with the test, and shows its output.</summary>
    private protected Background Keep(string name, Background program)
    {
        _programs.Add((name, program));
        return program;
    }

    private NodePlace PlaceOf(int node) => TestCluster.OnLoopback() with
    {
        KafkaPort = AtChronik.PlainPort(node),
        LoginPort = AtChronik.SecurePort(node),
        LoginProtocol = "SASL_SSL",
    };
}
