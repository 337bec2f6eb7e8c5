using System.Globalization;
using System.Text.RegularExpressions;
using Chronik.EndToEnd.Tests.Clusters.Processes;

namespace Chronik.EndToEnd.Tests.Kubernetes;

/// <summary>Runs the chart's pods as processes on loopback, and starts and stops them in the order of Kubernetes' controller.</summary>
internal sealed partial class StatefulSet
{
    private readonly List<string> _arguments = [];
    private PodTemplate? _template;

    /// <param name="cluster">An empty cluster. It gets a node for each pod.</param>
    /// <param name="podsMax">The most replicas that the set will have.</param>
    public StatefulSet(TestCluster cluster, int podsMax) =>
        Pods = [.. Enumerable.Range(0, podsMax).Select(index => cluster.Add(index, arguments: _arguments))];

    /// <summary>All pods by their index, also those that do not run.</summary>
    public IReadOnlyList<NodeProcess> Pods { get; }

    /// <summary>Is told when a step of a restart has ended.</summary>
    public Action<string> Passed { get; set; } = _ => { };

    /// <summary>Installs or upgrades the chart. New pods start together. If the template has changed, the old pods restart then.</summary>
    public async Task ScaleAsync(int replicas)
    {
        PodTemplate template = await PodTemplate.RenderAsync(replicas, isUpgrade: _template is not null);
        bool hasChanged = _template?.Arguments.SequenceEqual(template.Arguments) == false;
        _template = template;
        await Task.WhenAll(Pods.Skip(replicas).Where(pod => pod.IsRunning).Select(StopAsync));
        NodeProcess[] old = [.. Pods.Where(pod => pod.IsRunning)];
        NodeProcess[] added = [.. Pods.Take(replicas).Except(old)];
        foreach (NodeProcess pod in added) Start(pod);
        await Task.WhenAll(added.Select(ReadyAsync));
        if (hasChanged) await RestartAsync(old, () => Task.CompletedTask);
    }

    /// <summary>Restarts all pods, from the highest. The next one stops as soon as the readiness probe passes.</summary>
    /// <param name="whileDown">Runs between the stop and the start of each pod.</param>
    public Task RollOutAsync(Func<Task> whileDown) => RestartAsync([.. Pods.Where(pod => pod.IsRunning)], whileDown);

    private static async Task StopAsync(NodeProcess pod) => Assert.Equal(0, await pod.StopAsync());

    private async Task RestartAsync(IEnumerable<NodeProcess> pods, Func<Task> whileDown)
    {
        foreach (NodeProcess pod in pods.Reverse())
        {
            await StopAsync(pod);
            Passed($"pod {pod.Id} stops");
            await whileDown();
            Passed($"pod {pod.Id} is down");
            Start(pod);
            await ReadyAsync(pod);
            Passed($"pod {pod.Id} starts and catches up");
        }
    }

    private Task ReadyAsync(NodeProcess pod) => pod.PassesAsync(_template!.ProbePath, "passes the chart's readiness probe");

    /// <summary>Replaces only the id, the addresses and the pods' names.</summary>
    private void Start(NodeProcess pod)
    {
        _arguments.Clear();
        foreach (string argument in _template!.Arguments.Where(argument => !SetByNodeProcess().IsMatch(argument)))
        {
            string local = OtherPod().Replace(argument, name => Pods[int.Parse(name.Groups[1].Value, CultureInfo.InvariantCulture)].Akka);
            _arguments.Add(OwnName().Replace(local, pod.AkkaAddress.Host).Replace("$(POD_INDEX)", $"{pod.Id}", StringComparison.Ordinal));
        }

        Assert.DoesNotContain(_arguments, argument => argument.Contains("$(", StringComparison.Ordinal));
        pod.Start();
    }

    [GeneratedRegex("^--(node-id|akka|kafka|advertise|http)=")]
    private static partial Regex SetByNodeProcess();

    [GeneratedRegex(@"chronik-(\d+)\.[^:]+:4055")]
    private static partial Regex OtherPod();

    [GeneratedRegex(@"\$\(POD_NAME\)\..+\.svc")]
    private static partial Regex OwnName();
}
