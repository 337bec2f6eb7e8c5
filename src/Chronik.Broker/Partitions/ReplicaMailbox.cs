using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Chronik.Broker.Transport;
using Chronik.Model;

namespace Chronik.Broker.Partitions;

/// <summary>The mailboxes of chronik.replica-dispatcher. They tell <see cref="ReplicaExecutor"/> which replicas serve clients.</summary>
internal sealed class ReplicaMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<ReplicaMailbox.Queue>
{
    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new Queue();

    internal sealed class Queue : UnboundedMessageQueue, IMessageQueue
    {
        private const int ServingMs = 10_000; // Longer than an election: a partition's clients cannot write meanwhile.

        private long _servesUntilMs;

        /// <summary>True if the replica has lately been sent records, or a read.</summary>
        public bool ServesClients => Environment.TickCount64 < Volatile.Read(ref _servesUntilMs);

        void IMessageQueue.Enqueue(IActorRef receiver, Envelope envelope)
        {
            if (envelope.Message is AppendRequest or ConfirmRead or AskReadIndex or ShareRequest
                or PeerMessage { Message.Entries: [{ Kind: EntryKind.Batch }, ..] })
            {
                Volatile.Write(ref _servesUntilMs, Environment.TickCount64 + ServingMs);
            }

            Enqueue(receiver, envelope);
        }
    }
}
