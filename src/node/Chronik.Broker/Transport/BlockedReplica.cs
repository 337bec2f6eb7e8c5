using Akka.Actor;

namespace Chronik.Broker.Transport;

/// <summary>A blocked replica must get no more of what other nodes repeat, or its mailbox would fill the memory.</summary>
internal static class BlockedReplica
{
    private const int WaitingMessages = 64;

    public static bool Is(IActorRef replica, PeerHub hub) =>
        replica is ActorRefWithCell actor && hub.Fitness.Of(hub.Self).IsStalled && actor.Underlying.NumberOfMessages > WaitingMessages;
}
