using System.Net;
using Chronik.Broker.Partitions;
using Chronik.Gateway;
using Chronik.Gateway.Access;
using Chronik.Gateway.Telemetry;
using Chronik.Groups;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Server.Configuration;
using Chronik.Server.Hosting;
using Chronik.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chronik.Server.Tests;

public sealed class OptionsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-options-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Without_options_the_defaults_of_the_reference_apply()
    {
        ChronikOptions options = Parse();
        Assert.Equal(new NodeId(1), options.NodeId);
        Assert.Equal("./data", options.Data);
        Assert.Equal(Path.GetFullPath("data"), options.Storage.DataDirectory);
        Assert.Equal(IPEndPoint.Parse("127.0.0.1:9092"), Assert.Single(options.Kafka).Endpoint);
        Assert.Equal(IPEndPoint.Parse("127.0.0.1:9644"), options.Http.Endpoint);
        Assert.Null(options.Gateway.AdvertisedHost);
    }

    [Fact]
    public void The_reference_matches_the_components_own_defaults()
    {
        ChronikOptions options = Parse();
        Assert.Equal(new GatewayLimits(), options.Gateway.Limits);
        Assert.Equal(new PartitionLimits(), options.Partitions);
        Assert.Equal(new GroupLimits { Memory = options.Groups.Memory, InitialRebalanceDelayMs = 0 }, options.Groups);
        Assert.Equal(new GroupMemory().MaxBytes, options.Groups.Memory.MaxBytes);
        StorageOptions storage = options.Storage;
        Assert.Equal(new StorageOptions { DataDirectory = storage.DataDirectory, Meters = storage.Meters }, storage);
        Assert.Equal(new BrokerSettings().MaxPartitionsPerBroker, options.Broker.MaxPartitionsPerBroker);
        ConfigurationLayers layers = new();
        foreach (string name in (string[])["auto.create.topics.enable", "num.partitions", "offsets.topic.num.partitions", "durability",
                     "log.retention.hours", "log.retention.bytes", "message.max.bytes"])
        {
            Assert.Equal(BrokerConfigs.Find(name)!.Default, layers.Get($"chronik.broker.{name}").Text);
        }
    }

    [Fact]
    public void Reads_from_followers_follow_a_policy_that_can_be_switched_off()
    {
        Assert.Equal((FollowerReadPolicy.Safe, false), (Parse().Gateway.FollowerReads, Parse().Gateway.Forward));
        Assert.Equal(FollowerReadPolicy.Unsafe, Parse("--set", "chronik.follower-read.policy=unsafe").Gateway.FollowerReads);
        Assert.Equal(FollowerReadPolicy.None, Parse("--set", "chronik.follower-read.policy=none").Gateway.FollowerReads);
        Assert.Equal(FollowerReadPolicy.None, Parse("--set", "chronik.follower-read.enabled=false").Gateway.FollowerReads);
        Assert.True(Parse("--set", "chronik.gateway.forward=on").Gateway.Forward);
        Assert.True(Parse("--set", "chronik.gateway.forward=True").Gateway.Forward);
        Assert.Contains(
            "chronik.follower-read.policy = fast: must be safe, unsafe or none", Refused("--set", "chronik.follower-read.policy=fast"));
        Assert.Contains(
            "chronik.follower-read.enabled = maybe: must be true or false", Refused("--set", "chronik.follower-read.enabled=maybe"));
    }

    [Fact]
    public void The_command_line_overrides_the_environment_for_follower_reads()
    {
        Dictionary<string, string> variables = new()
        {
            ["CHRONIK_FOLLOWER_READ_POLICY"] = "unsafe",
            ["CHRONIK_FETCH_FROM_FOLLOWERS"] = "true",
            ["CHRONIK_FETCH_FOLLOWER_MAX_WAIT_MS"] = "1500",
            ["CHRONIK_READ_INDEX_TIMEOUT"] = "2s",
        };
        ChronikOptions In(params string[] args) => CommandLine.Parse(args, name => variables.GetValueOrDefault(name), out _)!;
        Assert.Equal(FollowerReadPolicy.Unsafe, In().Gateway.FollowerReads);
        Assert.Equal(TimeSpan.FromMilliseconds(1500), In().Gateway.Limits.FollowerFetchWait);
        Assert.Equal(TimeSpan.FromSeconds(2), In().Partitions.ReadIndexTimeout);
        Assert.Equal(FollowerReadPolicy.None, In("--set", "chronik.follower-read.policy=none").Gateway.FollowerReads);
        variables["CHRONIK_FOLLOWER_READ_POLICY"] = "fast";
        string message = Assert.Throws<ChronikStartException>(() => In()).Message;
        Assert.Contains("CHRONIK_FOLLOWER_READ_POLICY: chronik.follower-read.policy = fast: must be safe, unsafe or none", message);
    }

    [Fact]
    public void The_metrics_of_clients_go_where_OpenTelemetrys_variables_say()
    {
        Dictionary<string, string> variables = new();
        ChronikOptions In(params string[] args) => CommandLine.Parse(args, name => variables.GetValueOrDefault(name), out _)!;
        Assert.Null(In().Gateway.ClientMetrics);
        variables["OTEL_EXPORTER_OTLP_ENDPOINT"] = "http://collector:4318";
        variables["OTEL_EXPORTER_OTLP_HEADERS"] = "key=a%20b, other=c";
        ClientMetricsSettings settings = In().Gateway.ClientMetrics!;
        Assert.Equal((new Uri("http://collector:4318"), true), (settings.Endpoint, settings.UsesGrpc));
        Assert.Equal([new("key", "a b"), new("other", "c")], settings.Headers);
        variables["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf";
        Assert.False(In("--set", "chronik.client-metrics=https://other").Gateway.ClientMetrics!.UsesGrpc);
        Assert.Null(In("--set", "chronik.client-metrics=").Gateway.ClientMetrics);
        Assert.Contains("http://HOST:PORT", Assert.Throws<ChronikStartException>(() => In("--set", "chronik.client-metrics=x")).Message);
    }

    [Fact]
    public void Rights_are_checked_when_the_broker_or_Kafkas_key_says_so()
    {
        const string Class = "chronik.broker.authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        Assert.Equal(new AccessSettings().Mode, Parse().Gateway.Access.Mode);
        Assert.Equal(AccessMode.On, Parse("--set", Class).Gateway.Access.Mode);
        Assert.Equal(AccessMode.Log, Parse("--set", Class, "--set", "chronik.kafka.acls=log").Gateway.Access.Mode);
        AccessSettings access = Parse(
            "--set", "chronik.kafka.acls=on", "--set", "chronik.broker.super.users=User:CN=a,O=b;User:admin",
            "--set", "chronik.broker.allow.everyone.if.no.acl.found=true").Gateway.Access;
        Assert.Equal((AccessMode.On, true), (access.Mode, access.AllowsUnprotected));
        Assert.Equal(["User:CN=a,O=b", "User:admin"], access.SuperUsers.Select(user => user.Text));
        Assert.Contains("chronik.kafka.acls = off: contradicts", Refused("--set", Class, "--set", "chronik.kafka.acls=off"));
        Assert.Contains("chronik.kafka.acls = some: must be off, log or on", Refused("--set", "chronik.kafka.acls=some"));
        Assert.Contains("chronik.broker.super.users = admin: ", Refused("--set", "chronik.broker.super.users=admin"));
        Assert.Contains("must be one of", Refused("--set", "chronik.broker.authorizer.class.name=com.example.Mine"));
    }

    [Fact]
    public void A_broker_runs_alone_without_an_address_for_other_nodes()
    {
        Assert.Null(Parse().Cluster);
        Assert.False(Parse().Storage.AwaitsCluster);
        ClusterSettings first = Parse("--akka", "127.0.0.1:7000").Cluster!;
        Assert.Equal((1, 7000, 0), (first.BootstrapExpect, first.Listener.Endpoint.Port, first.Seeds.Count));
        ChronikOptions options = Parse("--akka", "127.0.0.1:7001", "--seed", "a.example:1", "--seed", "akka.tcp://chronik@b.example:2");
        Assert.Equal(["akka.tcp://chronik@a.example:1", "akka.tcp://chronik@b.example:2"], options.Cluster!.Seeds);
        Assert.Equal(2, options.Cluster.BootstrapExpect);
        Assert.True(options.Storage.AwaitsCluster);
        Assert.Equal(3, Parse("--akka", "127.0.0.1:7001", "--bootstrap-expect", "3").Cluster!.BootstrapExpect);
        Assert.Contains("--akka", Refused("--seed", "127.0.0.1:7000"), StringComparison.Ordinal);
        Assert.Contains("--akka", Refused("--bootstrap-expect", "3"), StringComparison.Ordinal);
        Assert.Contains("akka.cluster.seed-nodes", Refused("--akka", "127.0.0.1:1", "--seed", "nowhere"), StringComparison.Ordinal);
        Assert.Contains("127.0.0.1:x", Refused("--akka", "127.0.0.1:x"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3000, "--akka", "127.0.0.1:7000")]
    [InlineData(700, "--set", "chronik.groups.initial-rebalance-delay=700ms")]
    [InlineData(0, "--set", "chronik.groups.initial-rebalance-delay=0s", "--akka", "127.0.0.1:7000")]
    public void By_default_a_new_group_waits_for_more_members_only_in_a_cluster(int milliseconds, params string[] args)
    {
        ChronikOptions options = Parse(args);
        Assert.Equal(milliseconds, options.Groups.InitialRebalanceDelayMs);
        Assert.Equal($"{milliseconds}", options.Broker.Find("group.initial.rebalance.delay.ms"));
    }

    [Fact]
    public void The_example_configures_three_nodes()
    {
        string file = FileWith(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "three-nodes.conf")));
        ChronikOptions options = Parse("--config", file, "--node-id", "2", "--akka", "127.0.0.1:9192");
        Assert.Equal((3, 3), (options.Cluster!.BootstrapExpect, options.Cluster.Seeds.Count));
    }

    [Fact]
    public void Every_option_is_a_key()
    {
        ChronikOptions options = Parse(
            "--data", "/tmp/d", "--kafka", "127.0.0.1:0", "--kafka", "[::1]:9192", "--advertise", "broker.example:19092",
            "--http=127.0.0.1:1", "--node-id", "7", "--rack", "here", "--datacenter", "there");
        Assert.Equal("/tmp/d", options.Data);
        Assert.Equal(["127.0.0.1:0", "[::1]:9192"], options.Kafka.Select(l => l.Endpoint.ToString()));
        Assert.Equal(("broker.example", 19092), (options.Gateway.AdvertisedHost, options.Gateway.AdvertisedPort));
        Assert.Equal(("here", "there"), (options.Gateway.Rack, options.Gateway.DataCenter));
        Assert.Equal(1, options.Http.Endpoint.Port);
        Assert.Equal(7, options.NodeId.Value);
        Assert.Equal("7", options.Broker.Find("node.id"));
        Assert.Equal("PLAINTEXT://broker.example:19092", options.Broker.Find("advertised.listeners"));
    }

    [Fact]
    public void The_command_line_wins_over_the_file_in_any_order()
    {
        string file = FileWith("""chronik { rack = "file", node-id = 3, gateway.max-idle = 5m, broker { num.partitions = 4 } }""");
        ChronikOptions options = Parse("--rack", "line", "--set", "chronik.node-id=4", "--config", file);
        Assert.Equal("line", options.Gateway.Rack);
        Assert.Equal(4, options.NodeId.Value);
        Assert.Equal(TimeSpan.FromMinutes(5), options.Gateway.Limits.MaxIdle);
        Assert.Equal("4", options.Broker.Find("num.partitions"));
        Assert.Equal("300000", options.Broker.Find("connections.max.idle.ms"));
    }

    [Fact]
    public void Files_support_includes_and_substitutions()
    {
        File.WriteAllText(Path.Combine(_folder, "common.conf"), "where = here");
        string file = FileWith("chronik { include \"common.conf\"\n rack = ${chronik.where} }");
        // The included key for the substitution is unknown to the broker.
        Assert.Contains("chronik.where", Refused("--config", file), StringComparison.Ordinal);
        File.WriteAllText(Path.Combine(_folder, "common.conf"), "rack = there");
        Assert.Equal("there", Parse("--config", FileWith("chronik { include \"common.conf\" }")).Gateway.Rack);
    }

    [Theory]
    [InlineData("include \"lib/common.conf\"")]
    [InlineData("include \"lib/common\"")]
    [InlineData("include required(\"lib/common.conf\")")]
    [InlineData("include file(\"<folder>/lib/common.conf\")")]
    [InlineData("include required( file(\"<folder>/lib/common.conf\") )")]
    [InlineData("include \"local.conf\"\nchronik.rack = there")]
    [InlineData("include = there", "there is no key include (= there)")]
    [InlineData("include required(\"local.conf\")", "include \"local.conf\": the file is not there")]
    [InlineData("include required(\"lib/common.conf\"", "expected ')' to close required(")]
    [InlineData("include url(\"file:///x\")", "include url(...) is not possible here: name a file")]
    public void Includes_are_written_in_each_form_of_HOCON(string text, string? refusal = null)
    {
        Directory.CreateDirectory(Path.Combine(_folder, "lib"));
        File.WriteAllText(Path.Combine(_folder, "lib", "common.conf"), "chronik.rack = there");
        string file = FileWith(text.Replace("<folder>", _folder, StringComparison.Ordinal));
        if (refusal is null) Assert.Equal("there", Parse("--config", file).Gateway.Rack);
        else Assert.Contains(refusal, Refused("--config", file), StringComparison.Ordinal);
    }

    [Fact]
    public void Addresses_may_be_those_of_Kafkas_settings_and_of_browsers()
    {
        ChronikOptions options = Parse(
            "--kafka", "PLAINTEXT://127.0.0.1:9093", "--advertise", "plaintext://broker.example:9094", "--http", "http://127.0.0.1:9645/");
        Assert.Equal(("127.0.0.1:9093", 9645), (options.Kafka[0].Text, options.Http.Endpoint.Port));
        Assert.Equal(("broker.example", 9094), (options.Gateway.AdvertisedHost, options.Gateway.AdvertisedPort));
        Assert.Equal("PLAINTEXT://127.0.0.1:9093", options.Broker.Find("listeners"));
    }

    [Fact]
    public void Keys_of_Akka_go_to_Akka()
    {
        ChronikOptions options = Parse("--config", FileWith("akka { loglevel = DEBUG, anything.goes = 1 }"));
        Assert.Equal("DEBUG", options.Akka.GetString("akka.loglevel"));
    }

    [Theory]
    [InlineData("chronik.gatway.max-idle=5m", "chronik.gatway.max-idle", "chronik.gateway.max-idle")]
    [InlineData("chronik.node_id=5", "chronik.node_id", "chronik.node-id")]
    [InlineData("cronik.rack=a", "cronik.rack", "chronik.rack")]
    [InlineData("chronik.broker.num.partition=5", "chronik.broker.num.partition", "chronik.broker.num.partitions")]
    public void An_unknown_key_is_refused_with_the_closest_one(string pair, string key, string nearest)
    {
        string message = Refused("--set", pair);
        Assert.Contains($"there is no key {key} (= ", message, StringComparison.Ordinal);
        Assert.Contains($"did you mean {nearest}?", message, StringComparison.Ordinal);
        Assert.StartsWith("--set:", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_browser_may_use_addresses_the_nodes_own_names_and_the_configured_ones()
    {
        ChronikOptions options = Parse(
            "--set", "chronik.http-hosts=[\"kafka1.example\"]", "--advertise", "broker.example:9092", "--kafka", "localhost:0");
        HostNames names = HostHttp.NamesOf(options, NullLogger.Instance);
        Assert.All(
            ["127.0.0.1", "[::1]", "10.1.2.3", "localhost", "LOCALHOST", "Kafka1.example", "kafka1.example.", "broker.example",
                Environment.MachineName],
            name => Assert.True(names.IsKnownHost(name), name));
        Assert.All(
            ["", "evil.example", "kafka1.example.evil.example", "localhost.evil.example"],
            name => Assert.False(names.IsKnownHost(name), name));
        Assert.Contains("without port", Refused("--set", "chronik.http-hosts=[\"a.example:9644\"]"), StringComparison.Ordinal);
        Assert.Contains("must be a list of names", Refused("--set", "chronik.http-hosts=a.example"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("chronik.node-id=-1")]
    [InlineData("chronik.node-id=one")]
    [InlineData("chronik.node-id=99999999999")]
    [InlineData("chronik.gateway.max-idle=soon")]
    [InlineData("chronik.gateway.max-idle=0s")]
    [InlineData("chronik.gateway.max-idle=-5s")]
    [InlineData("chronik.gateway.max-request-bytes=10 parsecs")]
    [InlineData("chronik.gateway.max-request-bytes=1")]
    [InlineData("chronik.gateway.max-request-bytes=4 GiB")]
    [InlineData("chronik.storage.reserve-bytes=-1")]
    [InlineData("chronik.storage.reserve-bytes=63 MiB")]
    [InlineData("chronik.kafka.listeners=[]")]
    [InlineData("chronik.kafka.listeners=[127.0.0.1]")]
    [InlineData("chronik.http=127.0.0.1:70000")]
    [InlineData("chronik.kafka.advertise=:1")]
    [InlineData("chronik.groups.session-timeout-min=1h")]
    [InlineData("chronik.broker.num.partitions=0")]
    [InlineData("chronik.broker.log.retention.ms=week")]
    [InlineData("chronik.broker.log.retention.hours=0")]
    [InlineData("chronik.broker.log.retention.check.interval.ms=-4")]
    [InlineData("chronik.broker.durability=maybe")]
    [InlineData("chronik.broker.node.id=four")]
    [InlineData("chronik.data=")]
    public void An_invalid_value_is_named_with_its_key(string pair)
    {
        string message = Refused("--set", pair);
        string[] parts = pair.Split('=');
        Assert.Contains(parts[0], message, StringComparison.Ordinal);
        Assert.Contains(parts[1].Trim('[', ']'), message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("there is no option --dat; did you mean --data?", "--dat", "x")]
    [InlineData("--data needs a value", "--data")]
    [InlineData("--set rack: must be KEY=VALUE", "--set", "rack")]
    [InlineData("there is no option --port; did you mean --kafka HOST:PORT?", "--port", "9093")]
    [InlineData("there is no option --frobnicate. --help lists them", "--frobnicate")]
    [InlineData("there is no command topics; did you mean topic?", "topics", "list")]
    [InlineData("there is no command start. Without a command, chronik starts a broker. Commands: topic, produce, ", "start")]
    public void Contradictory_options_are_refused(string expected, params string[] args) =>
        Assert.StartsWith(expected, Refused(args), StringComparison.Ordinal);

    [Fact]
    public void A_missing_or_invalid_file_is_named()
    {
        Assert.Contains("nowhere.conf", Refused("--config", Path.Combine(_folder, "nowhere.conf")), StringComparison.Ordinal);
        string file = FileWith("chronik {\n  rack = \"open\n");
        Assert.Contains(file, Refused("--config", file), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-8", "\r")]
    [InlineData("utf-16", "\r\n")]
    [InlineData("utf-16BE", "\n")]
    [InlineData("utf-32", "\n")]
    public void A_file_with_a_byte_order_mark_and_any_line_ends_is_read(string encoding, string lineEnd)
    {
        string path = Path.Combine(_folder, "saved.conf");
        string text = string.Join(lineEnd, "# Größe", "chronik {", "  rack = Köln // hier", "  node-id = 7", "}");
        File.WriteAllText(path, text, System.Text.Encoding.GetEncoding(encoding));
        ChronikOptions options = Parse("--config", path);
        Assert.Equal(("Köln", 7), (options.Gateway.Rack, options.NodeId.Value));
    }

    [Fact]
    public void A_file_in_another_code_page_is_refused_when_a_value_needs_it()
    {
        string path = Path.Combine(_folder, "saved.conf");
        File.WriteAllText(path, "# Größe\nchronik.rack = here\n", System.Text.Encoding.Latin1);
        Assert.Equal("here", Parse("--config", path).Gateway.Rack);
        File.WriteAllText(path, "# Größe\nchronik.rack = Köln\n", System.Text.Encoding.Latin1);
        Assert.EndsWith(
            "saved.conf: line 2, column 17: found a character that is not UTF-8: save the file as UTF-8", Refused("--config", path));
        File.WriteAllText(path, "chronik.rack = here\n", new System.Text.UnicodeEncoding(bigEndian: false, byteOrderMark: false));
        Assert.Contains("UTF-16 without a byte-order mark", Refused("--config", path), StringComparison.Ordinal);
    }

    [Fact]
    public void A_value_that_is_wrong_is_named_with_its_file_and_line()
    {
        string file = FileWith("chronik {\n  rack = here\n  node-id = one\n}");
        Assert.StartsWith($"{file}:3: chronik.node-id = one: ", Refused("--config", file), StringComparison.Ordinal);
        file = FileWith("chronik {\n  rack = null\n}");
        Assert.StartsWith($"{file}:2: chronik.rack = null: null is no value", Refused("--config", file), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'/var/lib/chronik'")]
    [InlineData("“/var/lib/chronik”")]
    [InlineData("«/var/lib/chronik»")]
    public void Quotes_that_would_belong_to_the_value_are_refused(string value)
    {
        Assert.Contains("the quotes", Refused("--data", value), StringComparison.Ordinal);
        Assert.Contains("straight double quotes", Refused("--config", FileWith($"chronik.data = {value}")), StringComparison.Ordinal);
    }

    [Fact]
    public void A_check_prints_the_resulting_configuration_and_changes_nothing()
    {
        string data = Path.Combine(_folder, "data");
        string file = FileWith($"chronik.data = \"{data.WithSlashes()}\"");
        Assert.Null(CommandLine.Parse(["--check", "--config", file], out string? text));
        Assert.Equal(
            $"chronik: the configuration is valid: node 1, kafka 127.0.0.1:9092, http 127.0.0.1:9644, data {data}, from {file}", text);
        Assert.False(Directory.Exists(data));
        Assert.Null(CommandLine.Parse(["--check", "--config", FileWith("include \"local.conf\"")], out text));
        Assert.EndsWith($"; there is no {Path.Combine(_folder, "local.conf")}, which it includes", text);
        Assert.Null(CommandLine.Parse(["--check", "--set", $"chronik.admin-password-file={FileWith("p\0w\0")}"], out text));
        Assert.Contains("a new cluster would not start: chronik.admin-password-file: the text has zero", text, StringComparison.Ordinal);
        Assert.Contains("did you mean chronik.rack?", Refused("--check", "--set", "chronik.rak=x"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("broker.conf")]
    [InlineData("dev.conf")]
    [InlineData("container.conf")]
    public void The_examples_can_be_used(string name)
    {
        string root = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(root, "Chronik.Akka.sln")))
        {
            root = Path.GetDirectoryName(root)!;
        }

        Parse("--config", Path.Combine(root, "hocon", name));
    }

    [Fact]
    public void Help_and_version_are_printed_as_texts()
    {
        Assert.Null(CommandLine.Parse(["--help"], out string? help));
        Assert.Contains("--data DIR", help, StringComparison.Ordinal);
        Assert.Null(CommandLine.Parse(["--version"], out string? version));
        Assert.Matches(@"^chronik \d+\.\d+\.\d+$", version);
        Assert.Null(CommandLine.Parse(["--version", "--json"], out string? json));
        Assert.Equal($$"""{"version":"{{version.Split(' ')[1]}}"}""", json);
    }

    [Fact]
    public void An_application_sets_keys_by_name() =>
        Assert.Equal(9, ChronikOptions.Load(("chronik.node-id", "9"), ("chronik.rack", "a\"b")).NodeId.Value);

    [Fact]
    public void Connections_are_limited_by_the_keys_of_Kafka()
    {
        ConnectionSettings none = Parse().Gateway.Connections;
        Assert.Equal((int.MaxValue, int.MaxValue, null), (none.Max, none.MaxPerAddress, none.ExemptListener));
        ChronikOptions options = Parse("--config", FileWith("""
            chronik.kafka.listeners = ["127.0.0.1:9092", "NODES://127.0.0.1:9095"]
            chronik.broker {
              listener.security.protocol.map = "NODES:PLAINTEXT"
              inter.broker.listener.name = NODES
              "max.connections" = 5
              "max.connections.per.ip" = 3
              "max.connections.per.ip.overrides" = "10.0.0.1:7, ::1:8"
            }
            """));
        ConnectionSettings read = options.Gateway.Connections;
        Assert.Equal((5, 3, "NODES"), (read.Max, read.MaxPerAddress, read.ExemptListener));
        Assert.Equal((7, 8, 3), (read.MaxOf("10.0.0.1"), read.MaxOf("0:0:0:0:0:0:0:1"), read.MaxOf("10.0.0.2")));
        Assert.Contains("such as 10.0.0.1:100", Refused("--set", "chronik.broker.max.connections.per.ip.overrides=kafka:x"));
    }

    [Fact]
    public void A_key_that_begins_another_one_needs_no_quotes()
    {
        string[] names = [.. BrokerConfigs.Keys.Select(key => key.Name)];
        (string Short, string Long)[] pairs =
        [
            .. from one in names
               from other in names
               where other.StartsWith(one + ".", StringComparison.Ordinal)
               select (one, other),
        ];
        Assert.Contains(("max.connections", "max.connections.per.ip"), pairs);
        foreach ((string one, string other) in pairs)
        {
            foreach (string value in (string[])["5", "${?NO_SUCH_VARIABLE}5"])
            {
                string[] lines = [$"chronik.broker.{one} = {value}", $"chronik.broker.{other} = 6"];
                foreach (IEnumerable<string> order in (IEnumerable<string>[])[lines, lines.Reverse()])
                {
                    ConfigurationLayers layers = new();
                    layers.AddFile(FileWith(string.Join('\n', order)));
                    Assert.Equal(("5", "6"), (layers.Find($"chronik.broker.{one}")?.Text, layers.Find($"chronik.broker.{other}")?.Text));
                }
            }
        }

        string cleared = "chronik.broker { max.connections = 5, max.connections = null, max.connections.per.ip = 6 }";
        Assert.Equal((int.MaxValue, 6), (Parse("--config", FileWith(cleared)).Gateway.Connections.Max, 6));

        // Sources are read one by one.
        ConnectionSettings read = Parse(
            "--config", FileWith("chronik.broker.max.connections = 5"), "--set", "chronik.broker.max.connections.per.ip=3")
            .Gateway.Connections;
        Assert.Equal((5, 3), (read.Max, read.MaxPerAddress));
    }

    private static ChronikOptions Parse(params string[] args) => CommandLine.Parse(args, out _)!;

    private static string Refused(params string[] args)
    {
        string message = Assert.Throws<ChronikStartException>(() => CommandLine.Parse(args, out _)).Message;
        Assert.DoesNotContain('\n', message);
        return message;
    }

    private string FileWith(string text)
    {
        string path = Path.Combine(_folder, "broker.conf");
        File.WriteAllText(path, text);
        return path;
    }
}
