using System.Globalization;
using System.Runtime.Loader;
using System.Text;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Standalone;

namespace Chronik.EndToEnd.Tests.Days;

/// <summary>Carries out the steps of one day. The same program runs the nodes and the commands, which all go to node 1.</summary>
internal sealed class Player : IAsyncDisposable
{
    private const int Nodes = 3;

    private readonly TestCluster _cluster = new(nodes: 0);
    private readonly HttpClient _http = new() { Timeout = Eventually.Timeout };
    private readonly List<string> _options = [];
    private readonly string _program;

    public Player(string program)
    {
        _program = program;
        for (int id = 1; id <= Nodes; id++)
            _cluster.Add(id, TestCluster.OnLoopback() with { RegistryPort = FreePort.Next() }, arguments: _options).Program = program;
    }

    /// <summary>All that the last command or request has printed, to explain a failure.</summary>
    public string LastOutput { get; private set; } = "";

    public string Logs => _cluster.Story();

    private NodeProcess First => _cluster.Nodes[0];

    private string Folder => Path.GetDirectoryName(First.Data)!;

    public async Task<Answer> PlayAsync(Step step)
    {
        string[] parts = step.Command.Split(" < ", 2);
        string[] words = [.. parts[0].Split(' ').Select(Expand)];
        string? input = parts.ElementAtOrDefault(1);
        LastOutput = "";
        return step.StablePart(await Eventually.GetAsync(
            () => AnswerAsync(words, input), answer => answer.Includes(step.Awaited), $"{step.Command} answers {step.Awaited}"));
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _cluster.DisposeAsync();
    }

    private string Expand(string word) => _cluster.Nodes.Aggregate(
        word.Replace("{folder}", Folder, StringComparison.Ordinal),
        (text, node) => text.Replace($"{{akka{node.Id}}}", node.Akka, StringComparison.Ordinal));

    private NodeProcess NodeOf(string id) => _cluster.Nodes[int.Parse(id, CultureInfo.InvariantCulture) - 1];

    private async Task<Answer> AnswerAsync(string[] words, string? input)
    {
        switch (words)
        {
            case ["chronik", .. string[] arguments]:
                return await RunAsync(arguments, input);
            case ["http", string method, string path]:
                return await SendAsync(method, First.HttpAddress + path, input);
            case ["registry", string method, string path]:
                return await SendAsync(method, First.RegistryAddress + path, input);
            case ["defaults"]:
                return BuiltInDefaults();
            case ["stop", string id]:
                return Answer.Of(await NodeOf(id).StopAsync());
            case ["ended", string id]:
                return Answer.Of(await NodeOf(id).EndedAsync());
            case ["start", string ids, .. string[] options]:
                await StartAsync([.. ids.Split(',').Select(NodeOf)], options);
                break;
            case ["lose", string id]:
                NodeOf(id).Kill();
                Directory.Delete(NodeOf(id).Data, recursive: true);
                break;
            case ["unpack", string name]:
                await UnpackAsync(name);
                break;
            case ["mkdir", string folder]:
                Directory.CreateDirectory(folder);
                break;
            case ["write", string file]:
                await File.WriteAllTextAsync(file, input);
                break;
            default:
                throw new FormatException($"unknown step: {string.Join(' ', words)}");
        }

        return Answer.Parse([]);
    }

    private async Task StartAsync(NodeProcess[] nodes, string[] options)
    {
        _options.Clear();
        _options.AddRange(options);
        foreach (NodeProcess node in nodes) node.Start();
        foreach (NodeProcess node in nodes) await node.ReadyAsync();
    }

    private Task UnpackAsync(string name)
    {
        First.Kill();
        Directory.Delete(Folder, recursive: true);
        return ReleasedFolder.ExtractAsync(name, Directory.CreateDirectory(Folder).FullName);
    }

    private async Task<Answer> RunAsync(string[] arguments, string? input)
    {
        (int code, string output, string error) = await Shell.ResultOfAsync(
            _program, [.. arguments, "-b", $"{First.Kafka.Host}:{First.Kafka.Port}"], input, Eventually.Timeout);
        LastOutput = output + error;
        return Answer.Of(code, arguments.Contains("--json") ? output : "");
    }

    private async Task<Answer> SendAsync(string method, string address, string? body)
    {
        using HttpRequestMessage request = new(new HttpMethod(method), $"http://{address}");
        if (body is not null) request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await _http.SendAsync(request);
        LastOutput = await response.Content.ReadAsStringAsync();
        bool isJson = response.Content.Headers.ContentType?.MediaType?.EndsWith("json", StringComparison.Ordinal) == true;
        return Answer.Of((int)response.StatusCode, isJson ? LastOutput : "");
    }

    // No command prints the keys below "chronik", so they come from the file that the program embeds.
    private Answer BuiltInDefaults()
    {
        using StreamReader reference = new(new AssemblyLoadContext(_program)
            .LoadFromAssemblyPath(Path.GetFullPath(Path.ChangeExtension(_program, ".dll"))).GetManifestResourceStream("reference.conf")!);
        return Answer.Parse(Settings("chronik", ConfigurationFactory.ParseString(reference.ReadToEnd()).GetValue("chronik")));

        static IEnumerable<string> Settings(string key, HoconValue value) => value.IsObject()
            ? value.GetObject().Items.SelectMany(item => Settings($"{key}.{item.Key}", item.Value))
            : [$"{key} = \"{value.GetString() ?? string.Join(", ", value.GetStringList())}\""];
    }
}
