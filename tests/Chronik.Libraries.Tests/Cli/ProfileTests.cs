using System.Text;

namespace Chronik.Cli.Tests;

public sealed class ProfileTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>, IDisposable
{
    private const string Secret = " s3\"cr\\et ";

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-profile-").FullName;
    private readonly string _away = $"127.0.0.1:{FreePort.Next()}";
    private readonly Dictionary<string, string> _variables = [];

    private string Brokers => chronik.Broker.BootstrapServers;

    private string Profiles => Path.Combine(_folder, "profiles");

    private ProfileStore Store => new(Variable);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Commands_go_to_the_selected_profile_unless_they_name_another_cluster()
    {
        await SucceedAsync($"profile create here -b {Brokers}");
        await SucceedAsync("topic list");
        await SucceedAsync($"profile create away -b {_away}");
        Assert.Contains("This is profile away.", (await RunAsync("topic list")).Errors, StringComparison.Ordinal);
        await SucceedAsync("topic list --profile here");
        await SucceedAsync($"topic list -b {Brokers}");
        Assert.Equal($"away\t*\t{_away}\t-\nhere\t-\t{Brokers}\t-\n", await SucceedAsync("profile list"));

        _variables[CommonOptions.ProfileVariable] = "here";
        await SucceedAsync("topic list");
        _variables.Clear();
        _variables[CommonOptions.BrokersVariable] = Brokers;
        await SucceedAsync("topic list");
        Assert.Equal(1, (await RunAsync("topic list --profile away")).Code);
        _variables.Clear();

        await SucceedAsync("profile use here");
        await SucceedAsync("topic list");
        await SucceedAsync("profile delete here");
        Assert.Null(Store.Selection);
    }

    [Theory]
    [InlineData("topic list", null, true)]
    [InlineData("topic list -b other", null, false)]
    [InlineData("topic list", "other", false)]
    [InlineData("cluster status --http other", null, false)]
    [InlineData("cluster status --http=other", null, false)]
    [InlineData("topic list -b other --profile prod", null, true)]
    public async Task A_login_goes_to_another_address_only_on_request(string command, string? brokers, bool logsIn)
    {
        await SucceedAsync($"profile create prod -b {_away} --user anna --password-file -", $"{Secret}\r\n");
        if (brokers is not null) _variables[CommonOptions.BrokersVariable] = brokers;
        using Terminal terminal = new(Stream.Null, Stream.Null, new StringWriter()) { Variables = Variable };
        CommonOptions common = new(terminal);
        using ClientSecurity? security = common.SecurityOf(CommandTree.Create(terminal, common).Parse(command), TextWriter.Null);
        Assert.Equal(logsIn ? Secret : null, security?.Login?.Password);
    }

    [Fact]
    public async Task Only_the_user_can_read_a_profile_and_no_command_shows_its_password()
    {
        await SucceedAsync($"profile create prod -b {_away} --user anna --password-file -", "hunter2");
        foreach (string command in (string[])["profile show", "profile show --json", "profile list", "profile list --json"])
        {
            string shown = await SucceedAsync(command);
            Assert.Contains("anna", shown, StringComparison.Ordinal);
            Assert.DoesNotContain("hunter2", shown, StringComparison.Ordinal);
        }

        Assert.Equal(2, Directory.GetFiles(Profiles).Length);
        if (OperatingSystem.IsWindows()) return;
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Path.Combine(Profiles, "prod.json")));
    }

    [Theory]
    [InlineData("profile create p", "profile create needs --brokers HOST:PORT")]
    [InlineData("profile create ../p -b h", "a profile's name has letters")]
    [InlineData("profile create p -b h:x", "write a broker as HOST:PORT")]
    [InlineData("profile create p -b h --ca missing.pem", "missing.pem")]
    [InlineData("profile create p -b h --user anna", "without a terminal")]
    [InlineData("profile create p -b h --user anna hunter2", "has a word too many")]
    [InlineData("profile create p -b h --password-file -", "need --user")]
    [InlineData("profile create p -b h --tls --command-config f", "leave out")]
    [InlineData("profile use p", "there is no profile p")]
    public async Task A_mistake_stores_nothing(string command, string message)
    {
        Answer answer = await RunAsync(command);
        Assert.NotEqual(0, answer.Code);
        Assert.Contains(message, answer.Errors, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Profiles));
    }

    [Fact]
    public async Task A_damaged_profile_is_refused_and_can_be_deleted()
    {
        await SucceedAsync($"profile create p -b {Brokers}");
        await File.WriteAllTextAsync(Path.Combine(Profiles, "p.json"), "{");
        Assert.Contains("p.json is damaged", (await RunAsync("topic list")).Errors, StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(Profiles, "p.json"), "{\n\"brokers\": \"a:1\",}");
        Assert.Matches("line 2: .*comma", (await RunAsync("topic list")).Errors);
        await SucceedAsync("profile delete p");
    }

    [Fact]
    public async Task A_local_cluster_gives_the_former_selection_back()
    {
        await SucceedAsync($"profile create prod -b {_away}");
        LocalProfile local = new(Store, isListening: _ => true);
        local.Select("cluster", Brokers, _away);
        local.Select("cluster", Brokers, _away);
        await SucceedAsync("topic list");
        Assert.Null(local.Release("another"));
        Assert.Equal("Profile prod is selected again.", local.Release("./cluster/"));
        Assert.Equal(["prod"], Store.Names);
    }

    [Fact]
    public void A_local_cluster_takes_no_commands_from_a_broker_at_the_default_address()
    {
        bool isListening = true;
        LocalProfile local = new(Store, _ => isListening);
        local.Select("cluster", Brokers, _away);
        Assert.Null(Store.Selection);

        isListening = false;
        local.Select("cluster", Brokers, _away);
        Assert.False(local.YieldsToDefault(Store.Selection!, Store.Get("local")));
        isListening = true;
        Assert.True(local.YieldsToDefault(Store.Selection!, Store.Get("local")));
    }

    [Fact]
    public void The_system_says_which_ports_listen() => Assert.Equal(
        (true, false),
        (LocalProfile.IsListening(new Uri($"tcp://{Brokers}").Port), LocalProfile.IsListening(new Uri($"tcp://{_away}").Port)));

    [Fact]
    public async Task A_local_cluster_leaves_the_users_own_profile_of_that_name()
    {
        await SucceedAsync($"profile create local -b {_away}");
        LocalProfile local = new(Store, isListening: _ => false);
        local.Select("cluster", Brokers, _away);
        local.Release("cluster");
        Assert.Equal(_away, Store.Get("local").Brokers);
    }

    private string? Variable(string name) => name == ProfileStore.FolderVariable ? Profiles : _variables.GetValueOrDefault(name);

    private async Task<string> SucceedAsync(string command, string input = "")
    {
        Answer answer = await RunAsync(command, input);
        Assert.True(answer.Code == 0, $"{command}: {answer}");
        return answer.Output;
    }

    private async Task<Answer> RunAsync(string command, string input = "")
    {
        MemoryStream output = new();
        StringWriter errors = new();
        using Terminal terminal = new(new MemoryStream(Encoding.UTF8.GetBytes(input)), output, errors) { Variables = Variable };
        int code = await CommandTree.RunAsync(command.Split(' '), terminal);
        return new Answer(code, Encoding.UTF8.GetString(output.ToArray()), errors.ToString());
    }
}
