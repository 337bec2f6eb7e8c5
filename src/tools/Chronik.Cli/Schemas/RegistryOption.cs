using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.Clients;

namespace Chronik.Cli;

/// <summary>--registry. Without it, the broker says where its registry is.</summary>
internal sealed class RegistryOption : Option<string?>
{
    private const string Variable = "CHRONIK_REGISTRY";

    public RegistryOption()
        : base("--registry")
    {
        Description = $"The schema registry ({Variable}, or the broker's own). It gets the same login as the broker";
        HelpName = "URL";
        Recursive = true;
    }

    /// <exception cref="ClientException">There is no registry.</exception>
    public async Task<RegistryClient> OpenAsync(Session session) => await FindAsync(session)
        ?? throw new CommandException("this broker serves no schema registry. Start it with --registry, or name one with --registry URL.");

    /// <summary>For commands that use only the registry, where the variable wins over a cluster on the command line.</summary>
    public void WarnIfVariableWins(Session session)
    {
        if (session.NamesCluster && !session.Has(this) && session.Terminal.Variables(Variable) is not null)
            session.Terminal.Warn($"using the registry in {Variable}; -b and --profile do not choose another one");
    }

    /// <summary>Null if the user names none, and the broker has none.</summary>
    public async Task<RegistryClient?> FindAsync(Session session)
    {
        if ((session.Get(this) ?? session.Terminal.Variables(Variable)) is { } named) return new RegistryClient(named, session);
        using KafkaCluster cluster = new(session.Dialer, session.Timeout, session.Stop); // The session's connections may be in use.
        ClientConnection broker = await cluster.AnyBrokerAsync();
        if (!await ClusterLevel.IsChronikAsync(broker)) return null;
        if (await HttpPortQuestion.AskAsync(broker, HttpPortRequest.RegistryKey) is not { } listener) return null;
        string address = HttpFinder.AddressOf(listener, broker);
        string id = (await cluster.MetadataAsync([])).ClusterId!;

        // Behind a proxy or in a container, this port of the host may belong to another cluster.
        using RegistryClient probe = new(address, session);
        return (await probe.GetAsync("v1/metadata/id")).GetRawText().Contains(id, StringComparison.Ordinal)
            ? new RegistryClient(address, session)
            : throw new CommandException($"{address} belongs to another cluster than {broker.Address}; name the right one with --registry");
    }
}
