using Akka;
using Akka.Actor;
using Akka.Event;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>Serializes records in the order of their arrival, and passes them to a <see cref="TopicWriter"/>.</summary>
internal sealed class ProducerActor<T> : ReceiveActor
    where T : class
{
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromMinutes(2); // Kafka's default for delivery.timeout.ms.

    private readonly ILoggingAdapter _log = Context.GetLogger().Escaping();
    private readonly IActorCluster _cluster = IActorCluster.Of(Context.System);
    private readonly RecordFormat _format = new(Context.System);
    private readonly string _topic;
    private readonly Traces _traces;
    private readonly TopicWriter _writer;
    private readonly Queue<ActorRecord<T>> _unserialized = new();
    private IActorRef? _flushRequester;

    public ProducerActor(string topic, ChronikProducerOptions options)
    {
        _topic = topic;
        _traces = ActorTraces.Of(_cluster.BootstrapServers, topic);
        _writer = new(_cluster, topic, new(options.Compression, options.Partitioner, DeliveryTimeout, IDialer.AnswerTimeout));
        IActorRef self = Self;
        _cluster.Producers.Add(this, () => self.Ask(new Flush(), TopicWriter.FlushTimeout));
        Receive<ActorRecord<T>>(Enqueue);
        Receive<IProduce<T>>(record =>
            Enqueue(new ToldRecord<T>(record, Sender.Equals(Context.System.DeadLetters) ? null : Sender, self, _log)));
        Receive<Serialized>(done =>
        {
            if (done.Record != _unserialized.FirstOrDefault()) return; // The record is from before a restart of this actor.
            EndSerializing(done.Failure);
            Serialize();
        });
        Receive<Flush>(_ =>
        {
            _flushRequester = Sender;
            FlushIfSerialized();
        });
    }

    protected override void PostStop()
    {
        _cluster.Producers.Remove(this);
        _ = _writer.DisposeAsync().AsTask();
        foreach (ActorRecord<T> record in _unserialized) record.Fail(_writer.Stopped);
    }

    private void Enqueue(ActorRecord<T> record)
    {
        _unserialized.Enqueue(record);
        if (_unserialized.Count == 1) Serialize();
    }

    // One record at a time, so that a serializer that awaits does not change their order.
    private void Serialize()
    {
        while (_unserialized.TryPeek(out ActorRecord<T>? next))
        {
            ValueTask<Exception?> serializing = next.SerializeAsync(_topic, _format, _traces);
            if (!serializing.IsCompleted)
            {
                PipeWhenDone(next, serializing.AsTask());
                return;
            }

            EndSerializing(serializing.Result);
        }

        FlushIfSerialized();
    }

    private void PipeWhenDone(ActorRecord<T> record, Task<Exception?> serializing) => serializing.WaitAsync(DeliveryTimeout).PipeTo(
        Self,
        success: failure => new Serialized(record, failure),
        failure: _ => new Serialized(record, new TimeoutException($"{_topic}: the serializer has not returned within {DeliveryTimeout}")));

    private void EndSerializing(Exception? failure)
    {
        ActorRecord<T> record = _unserialized.Dequeue();
        if (failure is null) _writer.Add(record);
        else record.FailWith(failure);
    }

    private void FlushIfSerialized()
    {
        if (_flushRequester is null || _unserialized.Count > 0) return;
        _writer.FlushAsync().PipeTo(_flushRequester, success: () => Done.Instance);
        _flushRequester = null;
    }

    /// <summary>Is answered when no record is left.</summary>
    private sealed record Flush : IDeadLetterSuppression;

    private sealed record Serialized(ActorRecord<T> Record, Exception? Failure) : IDeadLetterSuppression;
}
