using System.Text.RegularExpressions;

namespace Chronik.Architecture.Tests;

public sealed partial class LayeringTests
{
    /// <summary>
    /// The projects that each project may reference: only those above it in this list. Think hard before you extend a line.
    /// </summary>
    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["Chronik.Model"] = [],
        ["Chronik.Protocol.Generator"] = ["Microsoft.CodeAnalysis.CSharp"],
        ["Chronik.Protocol"] =
            ["Chronik.Model", "Chronik.Protocol.Generator", "K4os.Compression.LZ4.Streams", "Snappier", "ZstdSharp.Port"],
        ["Chronik.Raft"] = ["Chronik.Model"],
        ["Chronik.Metadata"] = ["Chronik.Model"],
        ["Chronik.Security"] = ["Chronik.Model", "Chronik.Metadata", "Chronik.Protocol"],
        ["Chronik.Schemas"] = ["Chronik.Protocol", "protobuf-net.Reflection"],
        ["Chronik.Client"] =
        [
            "Chronik.Protocol", "K4os.Compression.LZ4.Streams", "Snappier", "ZstdSharp.Port", "System.IO.Hashing",
            "Microsoft.Extensions.Diagnostics.HealthChecks", "OpenTelemetry.Api.ProviderBuilderExtensions",
        ],
        ["Chronik.Admin"] =
            ["Chronik.Client", "Chronik.Metadata", "Chronik.Protocol", "Chronik.Schemas", "Chronik.Security", "DiffPlex", "MessagePack"],
        ["Chronik.Groups"] = ["Chronik.Model", "Chronik.Protocol"],
        ["Chronik.Transactions"] = ["Chronik.Model", "Chronik.Protocol"],
        ["Chronik.Storage"] = ["Chronik.Model", "Chronik.Protocol"],
        ["Chronik.ObjectStore"] = ["Chronik.Model", "Chronik.Protocol", "Chronik.Storage", "AWSSDK.S3", "AWSSDK.SecurityToken"],
        ["Chronik.ObjectStore.Azure"] = ["Chronik.ObjectStore", "Azure.Storage.Blobs"],
        ["Chronik.Replication"] = ["Chronik.Model", "Chronik.Protocol", "Chronik.Raft", "Chronik.Storage"],
        ["Chronik.Persistence"] = ["Chronik.Model", "Chronik.Storage", "Akka", "Akka.Persistence"],
        ["Chronik.Broker"] =
        [
            "Chronik.Model", "Chronik.Protocol", "Chronik.Raft", "Chronik.Metadata", "Chronik.Security", "Chronik.Groups",
            "Chronik.Transactions", "Chronik.Storage", "Chronik.ObjectStore", "Chronik.Replication", "Chronik.Persistence", "Akka",
            "Akka.Persistence", "Akka.Remote", "Akka.Cluster", "Chronik.Schemas",
        ],
        ["Chronik.Gateway"] =
        [
            "Chronik.Protocol", "Chronik.Security", "Chronik.Broker", "Akka", "Microsoft.IdentityModel.JsonWebTokens",
            "BouncyCastle.Cryptography",
        ],
        ["Chronik.Http"] = ["Chronik.Gateway"],
        ["Chronik.Registry"] = ["Chronik.Http"],
        ["Chronik.WebConsole"] = ["Chronik.Admin", "Chronik.Http"],
        ["Chronik.Server"] =
        [
            "Chronik.Model", "Chronik.Protocol", "Chronik.Raft", "Chronik.Metadata", "Chronik.Security", "Chronik.Groups",
            "Chronik.Storage", "Chronik.ObjectStore", "Chronik.Persistence", "Chronik.Broker", "Chronik.Gateway", "Akka",
            "Akka.Hosting", "Akka.Persistence", "DnsClient", "Chronik.Http", "Chronik.WebConsole", "OpenTelemetry",
            "OpenTelemetry.Exporter.OpenTelemetryProtocol", "OpenTelemetry.Exporter.Prometheus.AspNetCore", "Chronik.Cli",
            "Chronik.Registry", "Chronik.ObjectStore.Azure",
        ],
        ["Chronik.Cli"] = ["Chronik.Security", "Chronik.Admin", "Chronik.Storage", "System.CommandLine"],
        ["Chronik.Aspire"] = ["Aspire.Hosting"],
        ["Chronik.Akka"] =
        [
            "Chronik.Server", "Chronik.Client", "Akka", "Akka.Cluster", "Akka.Hosting", "Akka.Persistence", "Akka.Remote", "AWSSDK.S3",
            "AWSSDK.SecurityToken", "DnsClient", "Microsoft.IdentityModel.JsonWebTokens", "OpenTelemetry",
            "OpenTelemetry.Exporter.OpenTelemetryProtocol", "BouncyCastle.Cryptography",
            "OpenTelemetry.Exporter.Prometheus.AspNetCore", "DiffPlex", "MessagePack", "protobuf-net.Reflection",
        ],
        ["Chronik.Hosting"] = ["Chronik.Server", "Chronik.Akka"],
        ["Chronik.Journal"] = ["Chronik.Hosting", "Chronik.Server", "Akka.Persistence.Hosting", "Akka.Persistence.Query"],
        ["Chronik.Testing"] = ["Chronik.Server", "Chronik.Akka"],
        ["Chronik.Testing.Xunit"] = ["Chronik.Testing", "xunit.extensibility.core"],
        ["Chronik.Testing.XunitV3"] = ["Chronik.Testing", "xunit.v3.extensibility.core"],
    };

    /// <summary>Projects whose dependencies the library's package does not name.</summary>
    private static readonly string[] Apart =
    [
        "Chronik.Model", "Chronik.Protocol", "Chronik.Client", "Chronik.Cli", "Chronik.Aspire", "Chronik.Hosting", "Chronik.Journal",
        ".Xunit", "Chronik.ObjectStore.Azure",
    ];

    private static readonly string[] Pure =
        ["Chronik.Model", "Chronik.Protocol", "Chronik.Raft", "Chronik.Metadata", "Chronik.Security", "Chronik.Groups",
            "Chronik.Transactions", "Chronik.Replication", "Chronik.Schemas",
        ];

    /// <summary>Pure, too, so that the simulator can step it.</summary>
    private static readonly IEnumerable<string> FailureDetector =
        from name in (string[])["FailureDetector", "LivenessOptions", "PeerContact", "SilenceLimit"]
        select $"src/node/Chronik.Broker/Liveness/{name}.cs";

    /// <summary>The folders of Chronik.Broker: each may refer to those before it. The files outside all folders may refer to all.</summary>
    private static readonly string[] BrokerFolders =
    [
        "Threads", "Tls", "Liveness", "Fitness", "Transport", "ObjectStore", "Partitions", "Leadership", "Controller", "Coordinators",
        "Schemas", "Schedules", "Backup", "Operations", "Restarts", "Bootstrap",
    ];

    /// <summary>The folders of Chronik.Gateway, by the same rule.</summary>
    private static readonly string[] GatewayFolders =
    [
        "Settings", "Access", "Clients", "Diagnostics", "Transport", "Memory", "Lookups", "Sessions", "Queues", "FatalAnswers", "Services",
        "Forwarding", "Network", "Produce", "Fetch", "Queues/Shares", "Topics", "Telemetry", "Handlers",
    ];

    /// <summary>The folders of Chronik.Client, by the same rule.</summary>
    private static readonly string[] ClientFolders =
    [
        "Text", "Shared", "Connections", "Settings", "Topics", "Groups", "Fetching", "Diagnostics", "Records", "Producing", "Keys",
        "Queues", "Broadcasts", "Registration",
    ];

    [Fact]
    public void Projects_reference_only_what_their_layer_may()
    {
        List<string> wrong = new();
        foreach (string project in Repository.Files("src", ".csproj"))
        {
            string name = Path.GetFileNameWithoutExtension(project);
            if (!Allowed.TryGetValue(name, out string[]? allowed))
            {
                wrong.Add($"{name}: this test does not know its layer");
                continue;
            }

            (string[]? projects, string[]? packages) = Repository.References(project);
            wrong.AddRange(projects.Concat(packages).Except(allowed).Select(reference => $"{name} -> {reference}"));
        }

        Repository.Empty(wrong, "References that the layers forbid:");
    }

    [Theory]
    [InlineData("src/core", "src/core")]
    [InlineData("src/node", "src/core src/node")]
    [InlineData("src/Chronik.Client", "src/core")]
    [InlineData("src/tools", "src/core src/node src/Chronik.Client src/tools")]
    public void A_group_of_projects_references_only_the_groups_below_it(string group, string below)
    {
        IEnumerable<string> referenced = Repository.Files(group, ".csproj").SelectMany(project => Repository.References(project).Projects);
        Repository.Empty(referenced.Except(below.Split(' ').SelectMany(ProjectsIn)), $"{group} must not reference:");
    }

    [Fact]
    public void The_first_picture_of_the_architecture_shows_each_project_in_its_folder()
    {
        string picture = Repository.Read("docs/internals/architecture.md").Split("```")[1];
        IEnumerable<string> shown =
            from box in Box().Matches(picture)
            from name in box.Groups["projects"].Value.Split(", ")
            select $"{box.Groups["folder"]}/Chronik.{name}/Chronik.{name}.csproj";
        Assert.Equal(Repository.Files("src", ".csproj"), shown.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Folders_of_the_broker_reference_only_those_above() => AssertOrder("src/node/Chronik.Broker/", BrokerFolders);

    [Fact]
    public void Folders_of_the_gateway_reference_only_those_above() => AssertOrder("src/node/Chronik.Gateway/", GatewayFolders);

    /// <summary>The files outside all folders are the API of users, which every folder may name.</summary>
    [Fact]
    public void Folders_of_the_client_reference_only_those_above() =>
        AssertOrder("src/Chronik.Client/", ClientFolders, isChecked: file => file.Contains('/', StringComparison.Ordinal));

    [Fact]
    public void Folders_of_the_http_project_reference_only_those_above() =>
        AssertOrder("src/node/Chronik.Http/", ["Access", "Routing", "Monitoring"]);

    [Fact]
    public void Folders_of_the_console_reference_only_those_above() =>
        AssertOrder("src/tools/Chronik.WebConsole/", ["Common", "Status", "Connections", "Records", "Api", "Routes"]);

    [Fact]
    public void The_folder_of_the_handlers_has_only_handlers_and_their_table()
    {
        IEnumerable<string> others = Repository.Files("src/node/Chronik.Gateway/Handlers", ".cs")
            .Where(file => !file.EndsWith("Handler.cs", StringComparison.Ordinal) && Path.GetFileName(file) != "ApiTable.cs");
        Repository.Empty(others, "Files that belong in the folder of their subject:");
    }

    [Fact]
    public void A_reference_to_a_folder_below_is_found()
    {
        (string, string)[] files =
        [
            ("Upper/Named.cs", "namespace P.Upper; class Named { P.Lower.Low? F; string Low => nameof(Low); }"),
            ("Upper/Static.cs", "namespace P.Upper; class Static { int F() => Lower.Low.Value; }"),
            ("Upper/Both.cs", "namespace P; partial class Both { public int Mine; }"),
            ("Lower/Both.cs", "namespace P; partial class Both { public Lower.Low Low; }"),
            ("Lower/Low.cs", "namespace P.Lower; class Low { public static int Value; P.Upper.Named? F; }"),
            ("Other/Else.cs", "namespace P.Other; class Else;"),
            ("Root.cs", "namespace P; class Root { Lower.Low? F; Upper.Named? G; }"),
        ];
        Assert.Equal(
            [
                "Other/Else.cs: this test does not know the folder", "Upper/Named.cs -> Low in Lower/Low.cs",
                "Upper/Static.cs -> Low in Lower/Low.cs",
            ],
            FolderOrder.Violations(["Upper", "Lower"], files));
    }

    [Fact]
    public void The_library_package_brings_every_package_that_its_assemblies_need()
    {
        IEnumerable<string> needed = Repository.Files("src", ".csproj")
            .Where(p => !Apart.Any(name => p.Contains(name, StringComparison.Ordinal)))
            .SelectMany(p => Repository.References(p).Packages);
        string[] named = Repository.References("src/Chronik.Akka/Chronik.Akka.csproj").Packages;
        Repository.Empty(needed.Except(named), "Packages that src/Chronik.Akka/Chronik.Akka.csproj should name:");
    }

    [Fact]
    public void The_client_package_brings_every_package_that_its_assemblies_need()
    {
        string[] needed = Repository.References("src/core/Chronik.Protocol/Chronik.Protocol.csproj").Packages;
        string[] named = Repository.References("src/Chronik.Client/Chronik.Client.csproj").Packages;
        Repository.Empty(needed.Except(named), "Packages that src/Chronik.Client/Chronik.Client.csproj should name:");
    }

    [Fact]
    public void Pure_layers_know_no_files_sockets_clocks_tasks_or_actors()
    {
        List<string> wrong = new();
        foreach (string file in Pure.SelectMany(p => Repository.Files("src/core/" + p, ".cs")).Concat(FailureDetector))
        {
            string code = Comment().Replace(Repository.Read(file), match => new string('\n', match.Value.Count(c => c == '\n')));
            wrong.AddRange(Impure().Matches(code).Select(m => $"{file}:{1 + code.AsSpan(0, m.Index).Count('\n')}: {m.Value}"));
        }

        Repository.Empty(wrong, "A pure layer is handed what it needs; it does not reach out for:");
    }

    private static IEnumerable<string> ProjectsIn(string folder) =>
        Repository.Files(folder, ".csproj").Select(project => Path.GetFileNameWithoutExtension(project));

    private static void AssertOrder(string project, string[] folders, Func<string, bool>? isChecked = null)
    {
        IEnumerable<(string, string)> files =
            from file in Repository.Files(project, ".cs")
            let path = file[project.Length..]
            where isChecked?.Invoke(path) != false
            select (path, Repository.Read(file));
        Repository.Empty(FolderOrder.Violations(folders, files), "References to a folder below:");
    }

    [GeneratedRegex("<b>(?<folder>[^<]+)</b>.*<i>(?<projects>[^<]+)</i>")]
    private static partial Regex Box();

    [GeneratedRegex("""//[^\n]*|/\*.*?\*/|@?"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)+'""", RegexOptions.Singleline)]
    private static partial Regex Comment();

    [GeneratedRegex("""
        \bSystem\.(?:IO(?!\.Compression|\.Stream\b|;)|Net|Threading\.Tasks|Threading\.Thread)\b|\bAkka[.;]|\bKestrel\b
        |\b(?:File|FileStream|Directory|Socket|RandomAccess|Thread|Timer|Process|Stopwatch|Console)\b(?:\.|\(|\s+[a-z_])
        |\bTask\b|\bValueTask\b|\basync\b|\bDateTime(?:Offset)?\.(?:Utc)?Now\b|\bEnvironment\.Tick|\bRandom\.Shared\b|\bnew\s+Random\(\)
        |\bGuid\.NewGuid\b|\bIActorRef\b|\bTimeProvider\.System\b
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Impure();
}
