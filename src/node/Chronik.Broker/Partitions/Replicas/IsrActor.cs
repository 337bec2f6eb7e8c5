using Akka.Actor;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>Reports the changes of one partition's in-sync replicas, for one term in which this node leads it.</summary>
/// <remarks>
/// <code>
///   replica - IsrUpdate ->| isr |-- IsrUpdate, IsrEnded -> event stream, for the node's reporter
/// </code>
/// The replica reports the first set of a term itself: when a node dies, thousands of terms begin, and an actor for each would delay them.
/// The actor keeps no state over a restart: the next term starts with the in-sync replicas in the metadata.
/// </remarks>
internal sealed class IsrActor(IsrUpdate first) : UntypedActor
{
    protected override void PreStart() => Context.System.EventStream.Publish(first);

    protected override void OnReceive(object message)
    {
        if (message is IsrUpdate found) Context.System.EventStream.Publish(found);
        else Unhandled(message);
    }

    protected override void PostStop() => Context.System.EventStream.Publish(new IsrEnded(first.Group, first.Epoch));
}

/// <summary>Published on the event stream when a leader's term ends: its last <see cref="IsrUpdate"/> no longer counts.</summary>
internal sealed record IsrEnded(PartitionId Group, LeaderEpoch Epoch);
