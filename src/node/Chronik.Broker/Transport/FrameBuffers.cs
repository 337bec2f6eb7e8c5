using Akka.Actor;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>Gives the node's buffers to the transport, which Akka.Remote creates before the node exists. Thread-safe.</summary>
internal sealed class FrameBuffers : IExtension
{
    public BufferPool Pool { get; set; } = new(keepBytes: 0);

    public static FrameBuffers Of(ActorSystem system) => system.WithExtension<FrameBuffers, Provider>();

    public PooledBuffer Rent(int bytes) => Pool.Rent(bytes);

    public sealed class Provider : ExtensionIdProvider<FrameBuffers>
    {
        public override FrameBuffers CreateExtension(ExtendedActorSystem system) => new();
    }
}
