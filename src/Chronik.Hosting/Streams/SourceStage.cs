using Akka.Actor;
using Akka.Event;
using Akka.Streams;
using Akka.Streams.Stage;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>Gives a stream the records that it pulls from a <see cref="GroupConsumer"/>.</summary>
internal sealed class SourceStage<TRecord>(string topic, string group, MessageFactory messages, int maxInFlight)
    : GraphStage<SourceShape<Committable<TRecord>>>
{
    public override SourceShape<Committable<TRecord>> Shape { get; } = new(new Outlet<Committable<TRecord>>("ChronikSource.out"));

    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) => new Logic(Shape, topic, group, messages, maxInFlight);

    private sealed record Settings(string Topic, string Group, MessageFactory Messages, int MaxInFlight);

    private sealed class Logic : TimerGraphStageLogic
    {
        private readonly Outlet<Committable<TRecord>> _out;
        private readonly Settings _settings;
        private Action<Action> _runInStage = null!;
        private IActorCluster? _cluster;
        private GroupConsumer _consumer = null!;
        private MessageReader _messages = null!;

        public Logic(SourceShape<Committable<TRecord>> shape, string topic, string group, MessageFactory messages, int maxInFlight)
            : base(shape)
        {
            _out = shape.Outlet;
            _settings = new Settings(topic, group, messages, maxInFlight);
            SetHandler(_out, onPull: TakeNext);
        }

        public override void PreStart()
        {
            (string topic, string group, MessageFactory messages, int maxInFlight) = _settings;
            ActorSystem system = ((ActorMaterializer)Materializer).System;
            _messages = new MessageReader(system, topic, group, messages);
            _runInStage = GetAsyncCallback<Action>(action => action());
            _cluster = IActorCluster.Of(system);
            ReadProblems problems =
                ActorReadProblems.Create(system, Log.Escaping(), topic, group, failed => _runInStage(() => FailStage(failed.Cause)));
            _consumer = new GroupConsumer(_cluster, topic, group, maxInFlight, problems);
            _consumer.Start(_cluster.Subscriptions.NextSourcePath());

            // The callback runs when the application shuts down.
            _cluster.Subscriptions.Add(this, () =>
            {
                _runInStage(CompleteStage);
                return _consumer.StopAsync(Subscriptions.DrainTimeout);
            });
            ScheduleRepeatedly(nameof(OnTimer), TimeSpan.FromSeconds(1));
        }

        // The consumer gets time to stop, because later stages of the stream may still acknowledge records.
        public override void PostStop() => _cluster?.Subscriptions.RemoveAfter(this, _consumer.StopAsync(Subscriptions.DrainTimeout));

        /// <summary>Counts the seconds for which each partition's oldest record has waited for its Ack, and warns once.</summary>
        protected override void OnTimer(object timerKey)
        {
            foreach (Delivery oldest in _consumer.Deliveries.FindOldest())
            {
                oldest.BlockingSeconds++;
                if (oldest.BlockingSeconds != GroupConsumer.AckWarningSeconds) continue;
                Log.Warning(
                    "{0}-{1}: a stream has had the record at offset {2} for a minute. Without its Ack, it stops at maxInFlight = {3}",
                    _settings.Topic, oldest.Record.Partition, oldest.Record.Offset, _settings.MaxInFlight);
            }
        }

        private void TakeNext()
        {
            if (_consumer.Deliveries.TryTake(out Task changed) is not { } delivery)
            {
                _ = changed.ContinueWith(_ => _runInStage(TakeNext), TaskScheduler.Default);
                return;
            }

            ValueTask<ReadMessage> reading = _consumer.ReadAsync(_messages, delivery);
            if (reading.IsCompleted) Deliver(delivery, reading.Result);
            else _ = DeliverLaterAsync(delivery, reading);
        }

        private async Task DeliverLaterAsync(Delivery delivery, ValueTask<ReadMessage> reading)
        {
            ReadMessage read = await reading.ConfigureAwait(false);
            _runInStage(() => Deliver(delivery, read));
        }

        private void Deliver(Delivery delivery, ReadMessage read)
        {
            delivery.Span = read.Span;
            if (read.IsSkipped || delivery.Partition.IsRevoked)
            {
                delivery.Acknowledge();
                _runInStage(TakeNext); // Calling it here would nest one call for each skipped record in a row.
                return;
            }

            Push(_out, new Committable<TRecord>(read.Message, delivery));
        }
    }
}
