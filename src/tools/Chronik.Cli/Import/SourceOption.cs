using System.CommandLine;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>The option --from. The source never gets the login of --profile or --command-config, which are the target's.</summary>
internal sealed class SourceOption
{
    private readonly ProfileStore _profiles;

    public SourceOption(ProfileStore profiles)
    {
        _profiles = profiles;
        Option.CompletionSources.Add(_ => profiles.Names);
    }

    public Option<string> Option { get; } = new("--from")
    {
        Description = "The cluster to copy: HOST:PORT, or the name of a profile with its TLS and login",
        HelpName = "SOURCE",
        Required = true,
    };

    /// <exception cref="CommandException">The value is neither an address nor a profile.</exception>
    public SocketDialer DialerOf(Session session)
    {
        string source = session.Get(Option)!;
        if (IsAddress(source) && !BrokerSocket.AreAddresses(source))
            throw CommandException.Usage($"--from {source}: write brokers as HOST:PORT, separated by commas");
        Profile? profile = IsAddress(source) ? null : _profiles.Find(source)
            ?? throw CommandException.Usage($"--from {source}: there is no such profile, and an address needs its port");
        TextWriter warnings = session.Terminal.Errors;
        return new SocketDialer(profile?.Brokers ?? source, profile is null ? null : ClientSecurity.Of(profile, warnings))
        {
            Profile = profile,
            Warnings = warnings,
            AdviceForFirst = $"This is the source (--from {source}).",
        };
    }

    /// <summary>The options that send another command to the source.</summary>
    public string[] AsCluster(Session session) => [IsAddress(session.Get(Option)!) ? "-b" : "--profile", session.Get(Option)!];

    private static bool IsAddress(string source) => source.Contains(':');
}
