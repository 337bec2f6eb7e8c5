using System.CommandLine;
using System.Text.Json;
using Chronik.Protocol.Clients;
using static Chronik.Cli.CommandException;

namespace Chronik.Cli;

/// <summary><c>chronik profile</c>: stores how to reach clusters. It asks no broker.</summary>
internal sealed class ProfileCommands(CommonOptions common, Terminal terminal)
{
    private readonly Option<string> _brokers = new("--brokers", "-b")
    {
        Description = "The brokers, separated by commas",
        HelpName = "HOST:PORT",
        Required = true,
    };

    private readonly Option<string> _http = new("--http") { Description = "A node's HTTP port, for `cluster`", HelpName = "HOST:PORT" };
    private readonly Option<string> _user = new("--user") { Description = "Log in as this user; asks for the password", HelpName = "NAME" };

    private readonly Option<string> _passwordFile = Passwords.NewOption();

    private readonly Option<string> _mechanism = new("--mechanism")
    {
        Description = $"{SaslClient.Sha512} (the default), {SaslClient.Sha256} or {SaslClient.Plain}",
        HelpName = "NAME",
    };

    private readonly Option<bool> _tls = new("--tls") { Description = "Encrypt connections" };
    private readonly Option<string> _ca = new("--ca") { Description = "Trust this authority; implies --tls", HelpName = "FILE" };

    private readonly Option<string> _certificate = new("--certificate")
    {
        Description = "Your certificate with its key; implies --tls",
        HelpName = "FILE",
    };

    private ProfileStore Store => common.Profiles;

    public Command Create() => new("profile", "Stores the addresses, TLS and login of clusters") { Add(), List(), Use(), Show(), Delete() };

    private static string? Absolute(string? path) => string.IsNullOrEmpty(path) ? path : Path.GetFullPath(path);

    private static ProfileRow RowOf(Profile one, string? selected) => new(
        one.Name, one.Name == selected, one.Brokers, one.Http, one.User, one.Mechanism, one.Tls, one.Ca, one.Certificate,
        one.CommandConfig, one.TokenFile);

    private Command Add()
    {
        Argument<string> name = new("NAME") { Description = "A name for the profile" };
        _mechanism.AcceptOnlyFromAmong(SaslClient.Sha512, SaslClient.Sha256, SaslClient.Plain);
        Command command = new("create", "Stores a profile and selects it. Replaces a profile of the same name.")
        {
            name, _brokers, _http, _user, _passwordFile, _mechanism, _tls, _ca, _certificate,
        };
        command.SetAction(parsed =>
        {
            Profile profile = Read(parsed, parsed.GetRequiredValue(name));
            string done = Store.Names.Contains(profile.Name) ? "replaced" : "created";
            Store.Save(profile);
            Select(parsed, profile.Name, $"{profile} is {done} and selected: commands go to {profile.Brokers}");
        });
        return command;
    }

    private Profile Read(ParseResult parsed, string name)
    {
        ProfileStore.RequireName(name);
        string? user = Get(parsed, _user);
        string? config = Absolute(Get(parsed, common.Config));
        Profile profile = new()
        {
            Name = name,
            Brokers = Get(parsed, _brokers)!,
            Http = Get(parsed, _http),
            Tls = Get(parsed, _tls) || Get(parsed, _ca) is not null || Get(parsed, _certificate) is not null,
            Ca = Absolute(Get(parsed, _ca)),
            Certificate = Absolute(Get(parsed, _certificate)),
            TokenFile = Absolute(Get(parsed, common.Token)),
            CommandConfig = config,
            WorkingFolder = config is null ? null : Environment.CurrentDirectory,
        };
        if (user is "" || profile.Http is "" || profile.Ca is "" || profile.Certificate is "") throw Usage("an option's value is empty");
        if (config is not null && (profile.Tls || user is not null))
            throw Usage("the file of --command-config has the login and TLS: leave out --user, --tls, --ca and --certificate");
        if (user is not null && profile.TokenFile is not null) throw Usage($"log in with either --user or {TokenFile.Option}");
        if (user is null && (Get(parsed, _passwordFile) ?? Get(parsed, _mechanism)) is not null)
            throw Usage($"{Passwords.Option} and --mechanism need --user");
        if (profile.Http is { } http) new ClusterClient(http, security: null).Dispose(); // Checks the address.
        using ClientSecurity? security = ClientSecurity.Of(profile, terminal.Errors); // Checks the files.
        SocketDialer.Check(profile.Brokers, security);
        if (security?.BootstrapServers is { } other && !ClusterChoice.ShareAnAddress(profile.Brokers, other))
            terminal.Warn($"{profile} uses {profile.Brokers}, not {other} (bootstrap.servers of {config})");
        return user is null ? profile : profile with
        {
            User = user,
            Password = Passwords.Read(terminal, user, Get(parsed, _passwordFile), isNew: false),
            Mechanism = Get(parsed, _mechanism) ?? SaslClient.Sha512,
        };
    }

    private Command List()
    {
        Command command = new("list", "Lists all profiles; * marks the selected one");
        command.SetAction(parsed =>
        {
            string? selected = Store.Selection?.Name;
            IReadOnlyList<ProfileRow> rows = [.. Store.Names.Select(name => RowOf(Store.Get(name), selected))];
            Table table = new("PROFILE", "SELECTED", "BROKERS", "USER");
            foreach (ProfileRow row in rows) table.Add(row.Name, row.Selected ? "*" : "-", row.Brokers, row.User ?? "-");
            Print(parsed, JsonSerializer.Serialize(rows, ProfileJson.Default.IReadOnlyListProfileRow), table);
        });
        return command;
    }

    private Command Use()
    {
        Argument<string?> name = Existing(ArgumentArity.ZeroOrOne);
        Option<bool> none = new("--none") { Description = $"Select no profile: commands go to {CommonOptions.DefaultBrokers}" };
        Command command = new("use", "Selects the profile for commands that name no cluster") { name, none };
        command.SetAction(parsed =>
        {
            Profile? profile = parsed.GetValue(name) is { } given ? Store.Get(given) : null;
            bool hasExactlyOneChoice = Get(parsed, none) ? profile is null : profile is not null;
            if (!hasExactlyOneChoice) throw Usage("profile use needs either a NAME or --none");
            string brokers = profile?.Brokers ?? CommonOptions.DefaultBrokers;
            Select(parsed, profile?.Name, $"{profile?.ToString() ?? "no profile"} is selected: commands go to {brokers}");
        });
        return command;
    }

    private Command Show()
    {
        Argument<string?> name = Existing(ArgumentArity.ZeroOrOne);
        Command command = new("show", "Shows a profile without its password; without NAME, the one that commands use") { name };
        command.SetAction(parsed =>
        {
            Profile profile = (parsed.GetValue(name) is { } given ? Store.Get(given) : common.ProfileOf(parsed))
                ?? throw new CommandException($"commands use no profile: they go to {common.BrokersOrDefaultOf(parsed)}");
            (string Setting, string? Value)[] lines =
            [
                ("name", profile.Name), ("brokers", profile.Brokers), ("http", profile.Http), ("user", profile.User),
                ("mechanism", profile.Mechanism), ("tls", profile.Tls ? "yes" : null), ("ca", profile.Ca),
                ("certificate", profile.Certificate), ("command-config", profile.CommandConfig), ("token-file", profile.TokenFile),
            ];
            Table table = new("SETTING", "VALUE");
            foreach ((string setting, string? value) in lines.Where(line => line.Value is not null)) table.Add(setting, value!);
            Print(parsed, JsonSerializer.Serialize(RowOf(profile, Store.Selection?.Name), ProfileJson.Default.ProfileRow), table);
        });
        return command;
    }

    private Command Delete()
    {
        Argument<string?> name = Existing(ArgumentArity.ExactlyOne);
        Command command = new("delete", "Deletes a profile with its password") { name };
        command.SetAction(parsed =>
        {
            Store.Delete(parsed.GetValue(name)!);
            Say(parsed, $"profile {parsed.GetValue(name)} is deleted; selected: {Store.Selection?.Name ?? "none"}");
        });
        return command;
    }

    private Argument<string?> Existing(ArgumentArity arity)
    {
        Argument<string?> name = new("NAME") { Description = "The name of a profile", HelpName = "NAME", Arity = arity };
        name.CompletionSources.Add(_ => Store.Names);
        return name;
    }

    private void Select(ParseResult parsed, string? name, string done)
    {
        Store.Select(name is null ? null : new Selection(name));
        Say(parsed, done);
        foreach (string variable in (string[])[CommonOptions.BrokersVariable, CommonOptions.ProfileVariable])
        {
            if (terminal.Variables(variable) is { Length: > 0 })
                terminal.Warn($"{variable} is set, and wins over the selected profile");
        }
    }

    private void Print(ParseResult parsed, string json, Table table)
    {
        if (Get(parsed, common.Json)) terminal.Text.WriteLine(json);
        else table.Write(terminal);
    }

    private void Say(ParseResult parsed, string done) =>
        terminal.Text.WriteLine(Get(parsed, common.Json) ? Outcome.ToJson(isDone: true, done) : done);

    private T? Get<T>(ParseResult parsed, Option<T> option) => common.Use.Read(parsed, option);
}
