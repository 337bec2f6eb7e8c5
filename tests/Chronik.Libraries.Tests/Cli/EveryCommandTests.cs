using System.CommandLine;
using System.CommandLine.Help;
using System.Text.Json;
using Chronik.Testing;
using Confluent.Kafka;

namespace Chronik.Cli.Tests;

/// <summary>Rules for all commands and options. The tests walk the tree of commands, so a new one cannot forget them.</summary>
public sealed class EveryCommandTests : IDisposable
{
    // Each line runs with --json, unless it begins with "text". One node refuses those that begin with "refused".
    private const string Day = """
        profile create source -b SOURCE
        profile create here -b BROKER --user admin --password-file ~/password
        profile list; profile use here; profile show
        topic create t u -p 1 -c remote.storage.enable=true
        topic list; topic describe t; topic config t; topic partitions u 2; topic empty u; topic delete u
        topic create k -p 1 -c cleanup.policy=compact -c key.index=on
        schema register k-value ~/s.avsc; schema check k-value ~/s.avsc; schema list; schema get k-value; schema diff k-value 1
        text produce k ~/value -k a --value-schema latest; get k a; text get k a --value-format auto
        schema compatibility k-value; schema delete k-value
        text produce t ~/value; consume t; text consume t --value-format auto
        group reset g -t t --to end --kind consumer --execute; group reset h -t t --to end --kind consumer --execute
        group list; group describe g; group config g; group delete-offsets g t; group delete h
        topic create later -c schedule.target=t; schedule list later; schedule cancel later --id a
        topic create dlq.t -p 1 -c errors.deadletterqueue.group.enable=true; dead-letter list dlq.t; dead-letter count dlq.t
        dead-letter resend dlq.t --all --dry-run; dead-letter dismiss dlq.t --all
        user create anna --password-file ~/password; user password anna --password-file ~/password; user list
        acl allow anna --producer --topic t; acl check anna --producer --topic t; acl deny anna --producer --topic k; acl list
        acl delete anna; user delete anna
        quota set --user anna producer_byte_rate=1MB; quota list; quota delete --user anna
        token create; token list; token renew --password-file ~/hmac; token expire --password-file ~/hmac
        client-metrics set all --metrics *; client-metrics list; client-metrics delete all; client list
        partition move t 0 1; partition moves; partition cancel; partition elect
        transaction list --profile source; transaction describe till --profile source; transaction abort till --profile source
        cluster status; cluster config; cluster level; cluster quorum; cluster balance --no-wait; topic replicas t 1
        cluster backup; cluster verify; topic backups; topic restore t --as back --no-wait; refused topic restore t --as back
        refused cluster can-stop 7; refused cluster add; refused cluster unregister 1; refused cluster restore
        refused cluster demote 7; refused cluster drain 7; refused cluster remove 7; refused cluster standby 7
        cluster demote 1 --cancel; cluster drain 1 --cancel; cluster remove 1 --cancel; cluster standby 1 --cancel
        topic create old -p 1 --profile source; group reset moved -t old --to end --kind consumer --execute --profile source
        import plan old --from source; import run old --from source; import status old --from source; import verify old --from source
        import restart old --from source; import group moved --from source; import finish old --from source --quiet-for 0s
        profile delete source; text completion --line chronik
        """;

    private readonly UserShell _shell = new();

    public void Dispose() => _shell.Dispose();

    [Fact]
    public void No_option_takes_the_name_of_another_as_its_value()
    {
        Command root = NewTree();
        foreach ((string path, Option option) in OptionsBelow(root, "", []).Where(one => one.Option.ValueType != typeof(bool)))
        {
            foreach (string next in (string[])["--json", "--dry-run", "-h"])
                Assert.StartsWith($"{option.Name} needs a value", ErrorOf(root, $"{path} {option.Name} {next}"), StringComparison.Ordinal);
            Assert.DoesNotContain("needs a value", ErrorOf(root, $"{path} {option.Name}=--json"), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void No_flag_misreads_its_value()
    {
        Command root = NewTree();
        foreach ((string path, Option flag) in OptionsBelow(root, "", []).Where(one => one.Option.ValueType == typeof(bool)))
        {
            Assert.Equal($"{flag.Name}=no: must be true or false", ErrorOf(root, $"{path} {flag.Name}=no"));
            Assert.Equal($"{flag.Name} is both false and true", ErrorOf(root, $"{path} {flag.Name}=false {flag.Name}"));
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Every_command_reads_its_options_and_prints_JSON()
    {
        await using ChronikBroker source = await ChronikBroker.StartAsync();
        await using ChronikBroker broker = await StartWithAllFeaturesAsync();
        using IProducer<Null, string> producer = await OpenTransactionAsync(source);
        _shell.Write("password", Login.Password);
        _shell.Write("s.avsc", "\"string\"");
        _shell.Write("value", "\"tea\"");
        HashSet<string> unread = [.. OptionsBelow(NewTree(), "", []).Where(IsPromised).Select(one => $"{one.Path} {one.Option.Name}")];
        string day = Day.Replace("SOURCE", source.BootstrapServers, StringComparison.Ordinal)
            .Replace("BROKER", broker.BootstrapServers, StringComparison.Ordinal);
        Task<string[]> import = Task.FromResult<string[]>([]);
        foreach (string line in day.Split([';', '\n'], StringSplitOptions.TrimEntries))
        {
            if (line.StartsWith("import run", StringComparison.Ordinal))
            {
                import = RunAsync(line); // It ends after `import finish`.
                await Eventually.TrueAsync(async () => (await _shell.RunAsync("topic describe old")).Code == 0);
            }
            else
            {
                unread.ExceptWith(await RunAsync(line));
            }
        }

        unread.ExceptWith(await import);
        Assert.Empty(unread);
    }

    /// <summary>Commands that ask no broker inherit some options, and only warn of them.</summary>
    private static bool IsPromised((string Path, Option Option) one) => !one.Option.Hidden && one.Path.Split(' ')[0] switch
    {
        "completion" => false,
        "profile" => one.Option.Name is not ("--profile" or "--command-config" or "--token-file"),
        _ => true,
    };

    private static IEnumerable<(string Path, Option Option)> OptionsBelow(Command command, string path, Option[] inherited)
    {
        Option[] options = [.. inherited, .. command.Options.Where(option => option is not HelpOption)];
        return command.Subcommands.Count == 0
            ? options.Select(option => (path.Trim(), option))
            : command.Subcommands.SelectMany(one => OptionsBelow(one, $"{path} {one.Name}", [.. options.Where(all => all.Recursive)]));
    }

    private static string ErrorOf(Command root, string line) => Misuse.FindUsageError(root.Parse(line), line.Split(' ')) ?? "";

    private static async Task<IProducer<Null, string>> OpenTransactionAsync(ChronikBroker broker)
    {
        await broker.CreateTopicAsync("paid");
        ProducerConfig config = new() { BootstrapServers = broker.BootstrapServers, TransactionalId = "till", RetryBackoffMs = 10 };
        IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build();
        producer.InitTransactions(Eventually.Timeout);
        producer.BeginTransaction();
        await producer.ProduceAsync("paid", new Message<Null, string> { Value = "open" });
        return producer;
    }

    private Task<ChronikBroker> StartWithAllFeaturesAsync() => ChronikBroker.StartAsync(options =>
    {
        options.SchemaRegistry = true;
        options.Users["admin"] = Login.Password;
        options.SuperUsers.Add("admin");
        options.Settings["chronik.broker.delegation.token.secret.key"] = "the key of this test";
        options.Settings["chronik.remote.store"] = Directory.CreateDirectory(Path.Combine(_shell.Folder, "store")).FullName;
    });

    private Command NewTree()
    {
        using Terminal terminal = _shell.NewTerminal(Stream.Null, Stream.Null, TextWriter.Null);
        return CommandTree.Create(terminal);
    }

    /// <summary>Returns the options that the command has read, each after the command's name.</summary>
    private async Task<string[]> RunAsync(string line)
    {
        string[] parts = line.Split(' ', 2);
        (bool isText, bool isRefused) = (parts[0] == "text", parts[0] == "refused");
        string command = isText || isRefused ? parts[1] : line;
        Task<Answer> running = _shell.RunAsync(isText ? command : $"{command} --json");
        CommonOptions common = _shell.Last!;
        Answer answer = await running;
        Assert.True(answer.Code == (isRefused ? 1 : 0), $"{line}: {answer}");
        Assert.DoesNotContain("has no effect", answer.Errors, StringComparison.Ordinal);
        if (!isText && !isRefused)
        {
            Assert.True(answer.Output is ['{' or '[', ..], $"{line}: {answer}");
            JsonElement[] documents = [.. answer.Output.TrimEnd().Split('\n').Select(text => JsonElement.Parse(text))];
            if (line == "token create") _shell.Write("hmac", documents[0][0].GetProperty("hmac").GetString()!);
        }

        Command root = (Command)common.Json.Parents.Single();
        string path = Misuse.NameOf(root.Parse(command).CommandResult);
        IEnumerable<Option> options = OptionsBelow(root, "", []).Where(one => one.Path == path).Select(one => one.Option);
        return [.. options.Where(common.Use.WasRead).Select(option => $"{path} {option.Name}")];
    }
}
