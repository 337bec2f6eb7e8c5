using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;

namespace Chronik.Cli;

/// <summary>The options that all commands share, and the cluster that they name.</summary>
internal sealed class CommonOptions(Terminal terminal)
{
    public const string BrokersVariable = "CHRONIK_BROKERS";
    public const string ProfileVariable = "CHRONIK_PROFILE";
    public const string DefaultBrokers = "127.0.0.1:9092";
    private const double DefaultTimeout = 30;

    private ParseResult? _profileReadFor;
    private Profile? _profile;
    private bool _mustReportSkippedProfile; // ProfileOf sets it, and SecurityOf prints the note.

    public ProfileStore Profiles { get; } = new(terminal.Variables);

    public OptionUse Use { get; } = new();

    public Option<string> Brokers { get; } = new("--brokers", "-b")
    {
        Description = $"The brokers, separated by commas ({BrokersVariable}, the profile's, or {DefaultBrokers})",
        HelpName = "HOST:PORT",
        Recursive = true,
    };

    public Option<string> ProfileName { get; } = new("--profile")
    {
        Description = $"Use this profile, not the selected one ({ProfileVariable})",
        HelpName = "NAME",
        Recursive = true,
    };

    public Option<string> Config { get; } = new("--command-config")
    {
        Description = ClientSecurity.Description,
        HelpName = "FILE",
        Recursive = true,
    };

    public Option<string> Token { get; } = new(TokenFile.Option)
    {
        Description = "Log in with the OAuth access token in this file",
        HelpName = "FILE",
        Recursive = true,
    };

    public Option<bool> Json { get; } = new("--json") { Description = "JSON instead of text", Recursive = true };

    /// <summary>Only commands that ask for confirmation have this option.</summary>
    public Option<bool> Yes { get; } = new("--yes", "-y") { Description = "Do not ask. Without a terminal, nothing is asked anyway" };

    public Option<double> Timeout { get; } = new("--timeout")
    {
        Description = "How long to wait for an answer; the default does not apply to the HTTP port",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => DefaultTimeout,
        CustomParser = ReadSeconds,
        Recursive = true,
    };

    /// <summary>The profile in use; null if there is none, or if the command names another address and no --profile.</summary>
    /// <exception cref="CommandException">The profile does not exist, or cannot be read.</exception>
    public Profile? ProfileOf(ParseResult parsed)
    {
        // A command reads its profile once. Otherwise another `profile use` could pair one profile's address with another's login.
        if (_profileReadFor == parsed) return _profile;
        _profile = Choose(parsed, out bool skipsLocalProfile);
        _profileReadFor = parsed;
        _mustReportSkippedProfile = skipsLocalProfile;
        return _profile;
    }

    /// <summary>Null if nothing names brokers.</summary>
    public string? BrokersOf(ParseResult parsed) => Use.Read(parsed, Brokers) ?? ProfileOf(parsed)?.Brokers ?? Variable(BrokersVariable);

    public string BrokersOrDefaultOf(ParseResult parsed) => BrokersOf(parsed) ?? DefaultBrokers;

    /// <summary>The profile's HTTP address; null if it has none, or if -b names the cluster.</summary>
    public string? HttpOf(ParseResult parsed) => Use.Read(parsed, Brokers) is null ? ProfileOf(parsed)?.Http : null;

    /// <exception cref="CommandException">The profile or the file of --command-config cannot be used.</exception>
    public SocketDialer DialerOf(ParseResult parsed, TextWriter warnings) =>
        new(BrokersOrDefaultOf(parsed), SecurityOf(parsed, warnings)) { Profile = ProfileOf(parsed), Warnings = warnings };

    /// <summary>The login and TLS of --command-config, or else of the profile. --token-file replaces the login.</summary>
    /// <exception cref="CommandException">The profile or the file cannot be used.</exception>
    public ClientSecurity? SecurityOf(ParseResult parsed, TextWriter warnings)
    {
        Profile? profile = ProfileOf(parsed);
        if (_mustReportSkippedProfile) warnings.WriteLine($"chronik: note: {LocalProfile.HasYielded}");
        _mustReportSkippedProfile = false; // Once is enough.
        string? token = Use.Read(parsed, Token);
        if (Use.Read(parsed, Config) is not { } file)
        {
            if (profile is null) return token is null ? null : ClientSecurity.OfToken(token);
            return ClientSecurity.Of(token is null ? profile : profile with { User = null, TokenFile = token }, warnings);
        }

        try
        {
            return ClientSecurity.Read(file, warnings, token);
        }
        catch (FormatException e)
        {
            throw new CommandException(e.Message, ExitCodes.Usage);
        }
    }

    public TimeSpan TimeoutOf(ParseResult parsed) => Use.Read(parsed, Timeout) is > 0 and double seconds
        ? TimeSpan.FromSeconds(seconds)
        : throw new CommandException("--timeout 0: must be above 0", ExitCodes.Usage);

    /// <summary>Reads the value of --timeout.</summary>
    public static double ReadSeconds(ArgumentResult given)
    {
        string text = given.Tokens[0].Value;
        if (double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds) && seconds < 1e6)
            return seconds;
        given.AddError($"--timeout {text}: must be a number of seconds");
        return 0;
    }

    private Profile? Choose(ParseResult parsed, out bool skipsLocalProfile)
    {
        skipsLocalProfile = false;
        if (Use.Read(parsed, ProfileName) is { } given) return Profiles.Get(given);
        bool namesHttp = parsed.Tokens.Any(token => token is { Type: TokenType.Option, Value: "--http" });
        if (namesHttp || (Use.Read(parsed, Brokers) ?? Variable(BrokersVariable)) is not null) return null;
        if (Variable(ProfileVariable) is { } named) return Profiles.Get(named);
        if (Profiles.Selection is not { } selection) return null;
        Profile selected = Profiles.Get(selection.Name);
        // A profile that only `chronik local up` has selected is skipped while another broker listens at the default address.
        skipsLocalProfile = new LocalProfile(Profiles, LocalProfile.IsListening).YieldsToDefault(selection, selected);
        return skipsLocalProfile ? null : selected;
    }

    // An empty variable does not count as unset, so the command fails. Otherwise a script's mistake would send the command to the cluster
    // of the selected profile.
    private string? Variable(string name) => terminal.Variables(name);
}
