using System.Diagnostics;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;

namespace Chronik.Hosting;

/// <summary>Asks a source's actor for one record.</summary>
internal sealed record Pull : IDeadLetterSuppression;

/// <summary>Tells a source's actor that its stream has ended. Later stages may still acknowledge records.</summary>
internal sealed record Drain : IDeadLetterSuppression;

/// <summary>Gives a stream the records that it pulls. Commits each partition up to its first record that is not acknowledged.</summary>
internal sealed class SourceActor<TRecord> : GroupActor
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    private readonly Dictionary<int, Queue<Delivery>> _partitions = [];
    private readonly MessageFactory _messages;
    private readonly int _maxInFlight;
    private readonly ChannelWriter<Committable<TRecord>> _stream;
    private int _inFlight; // Also counts acknowledged records that wait behind an earlier one, so that memory is limited.
    private bool _isPulled;
    private bool _isDraining;

    public SourceActor(string topic, string group, MessageFactory messages, int maxInFlight, ChannelWriter<Committable<TRecord>> stream)
        : base(topic, group)
    {
        _messages = messages;
        _maxInFlight = maxInFlight;
        _stream = stream;
        Receive<Pull>(_ =>
        {
            _isPulled = true;
            Continue();
        });
        Receive<Drain>(_ =>
        {
            _isDraining = true;
            Timers.StartSingleTimer(nameof(Drain), new DrainOver(), DrainTimeout);
            Continue();
        });
        Receive<DrainOver>(_ => Context.Stop(Self));
        Receive<Delivery>(Acknowledge);
    }

    protected override void PreRestart(Exception reason, object message)
    {
        _stream.TryComplete(reason);
        base.PreRestart(reason, message);
    }

    protected override void PostStop()
    {
        _stream.TryComplete();
        foreach (Delivery delivery in _partitions.Values.SelectMany(queue => queue)) Traces.End(delivery.Span, NotAcknowledged);
        base.PostStop();
    }

    protected override long OffsetAfterInFlight(int partition) =>
        _partitions.GetValueOrDefault(partition)?.LastOrDefault()?.Offset + 1 ?? 0;

    protected override void OnRevoked(int partition)
    {
        if (!_partitions.Remove(partition, out Queue<Delivery>? queue)) return;
        _inFlight -= queue.Count;
        foreach (Delivery delivery in queue) Traces.End(delivery.Span, "the partition has moved to another member of the group");
    }

    protected override void OnTick()
    {
        foreach (Queue<Delivery> queue in _partitions.Values)
        {
            if (!queue.TryPeek(out Delivery? oldest) || ++oldest.Ticks != AckWarningTicks) continue;
            Log.Warning(
                "{0}-{1}: a stream has had the record at offset {2} for a minute. Without its Ack, the source stops at maxInFlight = {3}",
                Topic, oldest.Partition, oldest.Offset, _maxInFlight);
        }
    }

    protected override void Continue()
    {
        if (_isDraining && _inFlight == 0) Context.Stop(Self);
        if (_isDraining || IsJoining) return;
        if (!_isPulled || _inFlight >= _maxInFlight) return;
        if (Ready.TryDequeue(out ReadRecord? record)) Deliver(record);
        else Fetch();
    }

    private void Deliver(ReadRecord record)
    {
        Delivery delivery = new(record.Partition, record.Offset, Traces.StartProcess(Topic, Group, record, out ActivityContext trace));
        if (!_partitions.TryGetValue(record.Partition, out Queue<Delivery>? queue)) _partitions[record.Partition] = queue = new();
        queue.Enqueue(delivery);
        _inFlight++;
        _isPulled = false;
        IActorRef self = Self;
        _stream.TryWrite(new Committable<TRecord>(_messages.Create(Format, Topic, record, trace), () => self.Tell(delivery)));
    }

    private void Acknowledge(Delivery delivery)
    {
        delivery.IsAcknowledged = true;
        Traces.End(delivery.Span);
        if (!_partitions.TryGetValue(delivery.Partition, out Queue<Delivery>? queue)) return;
        while (queue.TryPeek(out Delivery? oldest) && oldest.IsAcknowledged)
        {
            MarkDone(oldest.Partition, queue.Dequeue().Offset);
            _inFlight--;
        }

        Continue();
    }

    /// <summary>A record in the stream. Comes back as its acknowledgement, so a late one cannot count for a second delivery.</summary>
    private sealed record Delivery(int Partition, long Offset, Activity? Span) : IDeadLetterSuppression, INoSerializationVerificationNeeded
    {
        public bool IsAcknowledged { get; set; }

        public int Ticks { get; set; }
    }

    private sealed record DrainOver;
}
