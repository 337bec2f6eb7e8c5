using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Chronik.Replication;

namespace Chronik.Hosting;

/// <summary>Sends the records of a share group to its parent, and passes the answers back.</summary>
internal sealed class ShareActor : ReceiveActor
{
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorCluster _cluster = IActorCluster.Of(Context.System);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    // A new leader may deliver a record that the parent still has. So one offset can wait for several answers.
    private readonly Dictionary<(int Partition, long Offset), Queue<(AcquiredRecord Record, Activity? Span)>> _unanswered = [];

    public ShareActor(string topic, string group, MessageFactory messages, int maxRecords)
    {
        RecordFormat format = new(Context.System);
        Receive<AcquiredRecord>(acquired =>
        {
            ReadRecord record = acquired.Record;
            Activity? span = Traces.StartProcess(topic, group, record, out ActivityContext trace);
            object message = messages.Create(format, topic, record, trace);
            if (message is Unreadable { Reason: var reason })
            {
                _log.Warning("{0}-{1}: the record at offset {2} is rejected: {3}", topic, record.Partition, record.Offset, reason);
                Traces.End(span, reason);
                acquired.Answer(AcknowledgeType.Reject);
                return;
            }

            _unanswered.TryAdd((record.Partition, record.Offset), new());
            _unanswered[(record.Partition, record.Offset)].Enqueue((acquired, span));
            Context.Parent.Tell(message);
        });
        Receive<Ack>(ack => End((ack.Partition, ack.Offset), AcknowledgeType.Accept, error: null));
        Receive<RetryRecord>(retry => End((retry.Partition, retry.Offset), AcknowledgeType.Release, "the record is retried"));
        Receive<RejectRecord>(reject => End((reject.Partition, reject.Offset), AcknowledgeType.Reject, "the record was rejected"));
        _cluster.Subscriptions.Add(Self);
        _running = Task.Run(new ShareConsumer(new(_cluster, topic, new(group, topic), maxRecords, Self, _log, _stop.Token)).RunAsync);
    }

    protected override void PostStop()
    {
        foreach ((_, Activity? span) in _unanswered.Values.SelectMany(all => all)) Traces.End(span, "the record was not acknowledged");
        _stop.Cancel();
        _stop.Dispose();
        _cluster.Subscriptions.Remove(Self, _running);
    }

    private void End((int, long) position, AcknowledgeType type, string? error)
    {
        if (!_unanswered.TryGetValue(position, out Queue<(AcquiredRecord, Activity?)>? deliveries)) return;
        (AcquiredRecord record, Activity? span) = deliveries.Dequeue();
        if (deliveries.Count == 0) _unanswered.Remove(position);
        Traces.End(span, error);
        record.Answer(type);
    }
}
