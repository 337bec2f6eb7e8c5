using Chronik.Gateway.Access;
using Chronik.Http;

namespace Chronik.WebConsole;

/// <summary>The console of one node. It takes samples and answers the consoles of other nodes from now on.</summary>
internal sealed class NodeConsole : IDisposable
{
    private readonly ConsoleHost _host;
    private readonly Samples _samples;
    private readonly ITimer _steps;
    private ConsoleApi? _api;

    public NodeConsole(ConsoleHost host)
    {
        _host = host;
        _samples = new Samples(() => NodeCounters.Of(host.Node, host.GatewayMetrics, host.Storage), TimeProvider.System);
        ClusterSamples clusterSamples = new(TimeProvider.System);
        View = new ClusterView(host.Node, clusterSamples);
        Traffic = new NodeTraffic(
            () => host.Node.LocalReplicas, topic => host.Node.Metadata.TopicsById.ContainsKey(topic), TimeProvider.System);
        TimeSpan step = TimeSpan.FromSeconds(Samples.StepSeconds);
        _steps = TimeProvider.System.CreateTimer(_ => StepRates(), null, step, step);
        host.Node.Answers = new NodeReporter(host, this, _samples, clusterSamples).AnswerAsync;
        host.Node.FindNeededByLetters = new LetterSurveys(host).FindNeeded;
    }

    public ClusterView View { get; }

    public NodeTraffic Traffic { get; }

    /// <summary>Created on first use.</summary>
    public ConsoleApi Api => LazyInitializer.EnsureInitialized(ref _api, () => new ConsoleApi(_host, View));

    /// <summary>The routes of the console. The port serves them before the node has started.</summary>
    /// <param name="console">Returns null while the node is starting.</param>
    /// <param name="audit">Gets a line for each command about the cluster.</param>
    public static IEnumerable<RouteFamily> Routes(Func<NodeConsole?> console, AuditLog audit)
    {
        HttpCommandLog commands = new(audit);
        return
        [
            new PageRoutes(),
            new ApiRoutes(() => console()?.Api, commands),
            new ClusterRoutes(() => console()?._host.Node, commands),
        ];
    }

    public void Dispose()
    {
        View.Dispose();
        _samples.Dispose();
        _steps.Dispose();
    }

    private void StepRates()
    {
        Traffic.Step();
        _host.GatewayMetrics.ClientTable.Step();
    }
}
