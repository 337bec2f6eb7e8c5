using Akka.Event;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// One batch in format v2 for <see cref="Partition.Append"/>.
/// </summary>
/// <remarks>The sink gets an answer even if the replica has stopped.</remarks>
/// <param name="slot">Passed back to the sink, so that one sink can serve a request of many partitions.</param>
internal sealed class AppendRequest(BufferSlice batch, RequiredAcks acks, IAppendSink? sink, int slot)
    : BatchAppend(batch, acks, sink, slot), IDeadLetterSuppression, IRefusable
{
    void IRefusable.Refuse() => Refuse(KafkaError.NotLeaderOrFollower, "the replica stopped before it took the batch");
}
