using System.CommandLine;
using Chronik.Metadata;
using static Chronik.Cli.CommandException;

namespace Chronik.Cli;

/// <summary>The options that say which clients a quota limits.</summary>
internal sealed class QuotaOptions
{
    private readonly Part _user = new("user", "NAME", "user");
    private readonly Part _client = new("client", "ID", "client id");
    private readonly Part _ip = new("ip", "ADDRESS", "IP address");

    public Command AddTo(Command command)
    {
        foreach (Part part in (Part[])[_user, _client, _ip])
        {
            command.Add(part.Named);
            command.Add(part.Default);
        }

        return command;
    }

    /// <exception cref="CommandException">The options name no clients, or contradict each other.</exception>
    public QuotaEntity Read(Session session)
    {
        QuotaEntity entity = new(_user.Read(session), _client.Read(session), _ip.Read(session));
        bool namesClients = entity.User is not null || entity.ClientId is not null;
        if (!namesClients && entity.Address is null)
            throw Usage("a quota needs --user, --client, --ip, --default-user, --default-client or --default-ip");
        if (namesClients && entity.Address is not null) throw Usage("the quota of an IP address cannot name a user or a client");
        if (entity.User is { Length: > 0 } user) return entity with { User = UserNames.Read(user) };
        return entity.Address is { Length: > 0 } address ? entity with { Address = HostOption.Read("--ip", address) } : entity;
    }

    private sealed class Part(string option, string value, string subject)
    {
        public Option<string> Named { get; } = new($"--{option}") { Description = $"Limit this {subject}", HelpName = value };

        public Option<bool> Default { get; } = new($"--default-{option}") { Description = $"Limit each {subject} without its own quota" };

        public string? Read(Session session) => (session.Get(Named), session.Get(Default)) switch
        {
            (null, true) => QuotaEntity.Default,
            (_, true) => throw Usage($"give either {Named.Name} or {Default.Name}"),
            ("" or AclRule.AnyName, _) => throw Usage($"{Named.Name} needs one {subject}; for all, use {Default.Name}"),
            _ => session.Get(Named),
        };
    }
}
