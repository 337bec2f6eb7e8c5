using Akka.Event;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// One batch in format v2 for <see cref="Partition.Append"/>. When the replica has ended, /user/chronik refuses the batch.
/// </summary>
/// <param name="slot">Passed back to the sink, so that one sink can serve a request of many partitions.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AppendRequest(BufferSlice batch, RequiredAcks acks, IAppendSink? sink, int slot)
    : BatchAppend(batch, acks, sink, slot), IDeadLetterSuppression;
