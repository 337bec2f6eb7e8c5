using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>How an Akka.NET application connects to a cluster that runs elsewhere.</summary>
public sealed class RemoteChronikOptions() : ChronikConnectionOptions(clientId: "akka")
{
    /// <summary>
    /// A name that only this process has, and that it keeps after a restart, such as the name of a pod in a StatefulSet. After a crash, its
    /// subscriptions then get their partitions back at once. Without one, they wait up to 45 seconds.
    /// </summary>
    public string? InstanceName { get; set; }

    internal string? EffectiveWorkerName => WorkerName ?? InstanceName;
}
