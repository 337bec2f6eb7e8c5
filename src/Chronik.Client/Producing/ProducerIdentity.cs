using System.Diagnostics;
using Chronik.Model;

namespace Chronik.Client;

/// <summary>A producer id, and the Stopwatch timestamp at which the cluster assigned it.</summary>
internal sealed record ProducerIdentity(long Id, short Epoch, long AssignedAt)
{
    /// <summary>Brokers forget producers that are idle for long (chronik.producer-expiration), and would refuse their next batch.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    /// <summary>True if a new id is due. Half of the epochs are left for a partition that must keep the id until it has written.</summary>
    public bool IsWornOut => Epoch > short.MaxValue / 2 || Stopwatch.GetElapsedTime(AssignedAt) > Lifetime;

    /// <summary>Another topic with the same name may be in another cluster, which has given this id to another producer.</summary>
    public TopicId Topic { get; init; }

    /// <summary>Null if the epochs are used up.</summary>
    public ProducerIdentity? WithNextEpoch() => Epoch < short.MaxValue - 1 ? this with { Epoch = (short)(Epoch + 1) } : null;
}
