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

    /// <summary>Akka's own queue takes 1 KiB even while it is empty, and most replicas are idle.</summary>
    internal sealed class Queue : IMessageQueue, IUnboundedMessageQueueSemantics
    {
        private const int ServingMs = 10_000; // Longer than an election: a partition's clients cannot write meanwhile.

        private readonly Queue<Envelope> _messages = new();
        private readonly Lock _lock = new();
        private volatile int _count;
        private long _servesUntilMs;

        /// <summary>True if the replica has lately been sent records, or a read.</summary>
        public bool ServesClients => Environment.TickCount64 < Volatile.Read(ref _servesUntilMs);

        public bool HasMessages => _count > 0;

        public int Count => _count;

        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            if (IsClientWork(envelope.Message)) Volatile.Write(ref _servesUntilMs, Environment.TickCount64 + ServingMs);

            lock (_lock)
            {
                _messages.Enqueue(envelope);
                _count = _messages.Count;
            }
        }

        public bool TryDequeue(out Envelope envelope)
        {
            lock (_lock)
            {
                bool isTaken = _messages.TryDequeue(out envelope);
                _count = _messages.Count;
                return isTaken;
            }
        }

        public void CleanUp(IActorRef owner, IMessageQueue deadletters)
        {
            while (TryDequeue(out Envelope envelope)) deadletters.Enqueue(owner, envelope);
        }

        private static bool IsClientWork(object message) => message switch
        {
            AppendRequest or ConfirmRead or AskReadIndex or ShareRequest or FindIds => true,
            PeerMessage peer => peer.Message.Entries is [{ Kind: EntryKind.Batch }, ..],
            _ => false,
        };
    }
}
