using Chronik.Broker;
using Chronik.Broker.Liveness;
using Chronik.Gateway;
using Chronik.Storage;

namespace Chronik.Server.Hosting;

/// <summary>Replaceable parts of a host. The executable uses the defaults; tests use other disks and clocks.</summary>
internal sealed record HostParts
{
    public IDisk Disk { get; init; } = new FileDisk();

    /// <summary>How many files the process may open; null for the limit of the operating system.</summary>
    public int? OpenFiles { get; init; }

    /// <summary>The broker's clock. Time limits of requests use its timestamps, so setting its time of day does not end them.</summary>
    public TimeProvider Time { get; init; } = CreateClusterClock(BootTime.Instance);

    /// <summary>Measures how long a stop waits for a disk. It is not <see cref="Time"/>, which a user's test may hold still.</summary>
    public TimeProvider StopTime { get; init; } = TimeProvider.System;

    /// <summary>Whether to serve /metrics. In a broker with little work, the metrics take more memory than everything else.</summary>
    public bool HasMetrics { get; init; } = true;

    /// <summary>The first users of a new cluster with their passwords.</summary>
    public IEnumerable<KeyValuePair<string, string>> Users { get; init; } = [];

    /// <summary>
    /// Called on any thread after each request that was answered or that ended its connection. Returns false to drop the answer and close
    /// the connection.
    /// </summary>
    public Func<AnsweredRequest, bool>? Answered { get; init; }

    /// <summary>A <see cref="Time"/> that compares the machine's clock with those of the other nodes.</summary>
    public static TimeProvider CreateClusterClock(TimeProvider machine) => new ClusterClock(machine);
}
