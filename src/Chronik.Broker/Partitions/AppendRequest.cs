using Akka.Event;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// One batch in format v2 for <see cref="Partition.Append"/>.
/// </summary>
/// <remarks>
/// If the replica has stopped, IDeadLetterSuppression makes Akka publish the request as a SuppressedDeadLetter. NodeActor (/user/chronik)
/// subscribes to those and refuses the batch, so that the sink still gets an answer.
/// </remarks>
/// <param name="slot">Passed back to the sink, so that one sink can serve a request of many partitions.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AppendRequest(BufferSlice batch, RequiredAcks acks, IAppendSink? sink, int slot)
    : BatchAppend(batch, acks, sink, slot), IDeadLetterSuppression;
