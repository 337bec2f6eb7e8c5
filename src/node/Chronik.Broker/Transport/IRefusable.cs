using Akka.Event;

namespace Chronik.Broker.Transport;

/// <summary>
/// A message to a replica or its children that must not vanish: its sender waits for an answer, or it holds pooled buffers. If the
/// receiver has stopped, Akka publishes the message as a <see cref="SuppressedDeadLetter"/>, and /user/chronik refuses it.
/// </summary>
/// <remarks>A message sent with Partition.AskAsync needs this only for its buffers: that call fails when the replica stops.</remarks>
internal interface IRefusable : IDeadLetterSuppression
{
    /// <summary>Tells a waiting sender that the replica has stopped, and releases any buffers. Called at most once.</summary>
    void Refuse();
}
