using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Chronik.Storage;

namespace Chronik.Cli;

/// <summary>The folder of a local cluster. Holds the options of its nodes, and a folder for each node.</summary>
internal sealed class LocalCluster(string folder)
{
    private readonly int _kafkaPort = Port("CHRONIK_KAFKA_PORT", 19092);
    private readonly int _akkaPort = Port("CHRONIK_AKKA_PORT", 19192);
    private readonly int _httpPort = Port("CHRONIK_HTTP_PORT", 19292);
    private readonly int _registryPort = Port("CHRONIK_REGISTRY_PORT", 18081);

    public string Folder => folder;

    /// <summary>All nodes that were ever started.</summary>
    public IEnumerable<LocalNode> Nodes =>
        Directory.Exists(folder) ? Directory.GetDirectories(folder).Select(NodeIdOf).Where(id => id > 0).Order().Select(Node) : [];

    public bool Exists => File.Exists(InitialSizeFile);

    /// <summary>The options with which a start has worked.</summary>
    public string OptionsFile => Path.Combine(folder, "options");

    public bool UsesSavedOptions => File.Exists(OptionsFile) && !File.Exists(NewOptionsFile);

    /// <summary>Holds the number of nodes that create the cluster: the value of --bootstrap-expect.</summary>
    private string InitialSizeFile => Path.Combine(folder, "expect");

    /// <summary>The options that the next start tries.</summary>
    private string NewOptionsFile => Path.Combine(folder, "options.new");

    private string SecretFile => Path.GetFullPath(Path.Combine(folder, "secret"));

    public LocalNode Node(int id) => new(this, id, Address(_kafkaPort, id), Address(_httpPort, id));

    /// <summary>Stores how many nodes create the cluster, unless it exists already, and the options for the next start.</summary>
    public void SaveSettings(int count, string[] options)
    {
        Directory.CreateDirectory(folder);
        if (!Exists) File.WriteAllText(InitialSizeFile, $"{count}\n");
        if (options.Length > 0) File.WriteAllLines(NewOptionsFile, options);
    }

    /// <summary>From now on, nodes admit only those that have this secret.</summary>
    public void CreateSecret() => PrivateFile.Write(SecretFile, Encoding.ASCII.GetBytes($"{RandomNumberGenerator.GetHexString(64)}\n"));

    /// <summary>Keeps the new options for later starts. Returns false if there are no new options.</summary>
    public bool SaveNewOptions()
    {
        if (!File.Exists(NewOptionsFile)) return false;
        FileRename.Move(NewOptionsFile, OptionsFile, overwrite: true);
        return true;
    }

    public void DropNewOptions() => File.Delete(NewOptionsFile);

    /// <summary>Lets the next start choose the number of nodes, if no node has written data.</summary>
    public void ForgetSizeIfEmpty()
    {
        if (!Nodes.Any(node => Directory.Exists(node.DataFolder))) File.Delete(InitialSizeFile);
    }

    public string[] ArgumentsOf(LocalNode node)
    {
        int initialSize = int.Parse(File.ReadAllText(InitialSizeFile), CultureInfo.InvariantCulture);
        return
        [
            "--node-id", $"{node.Id}", "--data", node.DataFolder, "--kafka", node.Kafka, "--http", node.Http,
            "--akka", Address(_akkaPort, node.Id),
            .. Enumerable.Range(1, initialSize).SelectMany(seed => (string[])["--seed", Address(_akkaPort, seed)]),
            "--bootstrap-expect", $"{initialSize}",
            .. File.Exists(SecretFile) ? (string[])["--set", $"chronik.cluster.secret-file={SecretFile}"] : [],
            .. BrokerCommand.WithRegistryAt(Address(_registryPort, node.Id), ReadOptions()),
        ];
    }

    /// <summary>The address of a node's schema registry; null unless the options have --registry without an address.</summary>
    public string? RegistryOf(LocalNode node)
    {
        string address = Address(_registryPort, node.Id);
        bool isAddressInserted = !BrokerCommand.WithRegistryAt(address, ReadOptions()).SequenceEqual(ReadOptions());
        return isAddressInserted ? $"http://{address}" : null;
    }

    private string[] ReadOptions()
    {
        string file = UsesSavedOptions ? OptionsFile : NewOptionsFile;
        return File.Exists(file) ? File.ReadAllLines(file) : [];
    }

    /// <summary>Returns 0 if the folder's name is not a number.</summary>
    private static int NodeIdOf(string path) =>
        int.TryParse(Path.GetFileName(path), NumberStyles.None, CultureInfo.InvariantCulture, out int id) ? id : 0;

    private static string Address(int firstPort, int id) => $"127.0.0.1:{firstPort + id - 1}";

    private static int Port(string variable, int defaultPort)
    {
        if (Environment.GetEnvironmentVariable(variable) is not { Length: > 0 } text) return defaultPort;
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int port)) return port;
        throw new CommandException($"{variable} = {text}: is not a port");
    }
}
