using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Stage;
using Akka.Streams.Supervision;

namespace Chronik.Hosting;

/// <summary>
/// Passes a record for each element to a producer, and emits the elements in order when they are written. Unlike an Ask for each record,
/// the answers of a whole batch wake the stream once.
/// </summary>
internal sealed class WriteStage<TIn, T>(Props producer, Func<TIn, IProduce<T>> toRecord, int maxInFlight)
    : GraphStage<FlowShape<TIn, (TIn, Produced)>>
{
    private readonly Props _producer = producer;
    private readonly Func<TIn, IProduce<T>> _toRecord = toRecord;
    private readonly int _maxInFlight = maxInFlight;

    public override FlowShape<TIn, (TIn, Produced)> Shape { get; } =
        new(new Inlet<TIn>("ChronikFlow.in"), new Outlet<(TIn, Produced)>("ChronikFlow.out"));

    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) =>
        new Logic(this, inheritedAttributes.GetAttribute<ActorAttributes.SupervisionStrategy>()?.Decider ?? Deciders.StoppingDecider);

    private sealed class Write(TIn element, IProduce<T> record, Logic logic) : ActorRecord<T>(record)
    {
        private volatile object? _answer;

        public TIn Element => element;

        public object? Result => _answer;

        protected override void Answer(object answer)
        {
            _answer = answer;
            logic.Wake();
        }
    }

    private sealed class Logic : InAndOutGraphStageLogic
    {
        private readonly WriteStage<TIn, T> _stage;
        private readonly Akka.Streams.Supervision.Decider _decider;
        private readonly Inlet<TIn> _in;
        private readonly Outlet<(TIn, Produced)> _out;
        private readonly Queue<Write> _writes = new();
        private IActorRef? _producer;
        private Action _wake = null!;
        private bool _isWakePending;

        public Logic(WriteStage<TIn, T> stage, Akka.Streams.Supervision.Decider decider)
            : base(stage.Shape)
        {
            _stage = stage;
            _decider = decider;
            _in = stage.Shape.Inlet;
            _out = stage.Shape.Outlet;
            SetHandlers(_in, _out, this);
        }

        /// <summary>Makes the stage look at the answers. Calls are merged until the stage has run. Thread-safe.</summary>
        public void Wake()
        {
            if (!Interlocked.Exchange(ref _isWakePending, true)) _wake();
        }

        public override void PreStart()
        {
            ActorSystem system = ((ActorMaterializer)Materializer).System;
            IActorCluster.Of(system); // Throws if there is no cluster, so that the stream fails rather than the producer actor.
            _producer = system.ActorOf(_stage._producer);
            _wake = GetAsyncCallback(() =>
            {
                Interlocked.Exchange(ref _isWakePending, false);
                EmitAndPull();
            });
        }

        public override void PostStop() => _producer?.Tell(PoisonPill.Instance);

        public override void OnPush()
        {
            TIn element = Grab(_in);
            try
            {
                Write write = new(element, _stage._toRecord(element) ?? throw new InvalidOperationException("The record is null."), this);
                _writes.Enqueue(write);
                _producer!.Tell(write, ActorRefs.NoSender);
            }
            catch (Exception e) when (MaySkip(e))
            {
                // The stream's supervision strategy skips this element.
            }

            EmitAndPull();
        }

        public override void OnPull() => EmitAndPull();

        public override void OnUpstreamFinish() => EmitAndPull();

        private bool MaySkip(Exception failure) => _decider(failure) != Akka.Streams.Supervision.Directive.Stop;

        private void EmitAndPull()
        {
            while (_writes.TryPeek(out Write? first) && first.Result is Status.Failure failure)
            {
                if (!MaySkip(failure.Cause))
                {
                    FailStage(failure.Cause);
                    return;
                }

                _writes.Dequeue();
            }

            if (IsAvailable(_out) && _writes.TryPeek(out Write? oldest) && oldest.Result is Produced written)
                Push(_out, (_writes.Dequeue().Element, written));
            if (IsClosed(_in) && _writes.Count == 0) CompleteStage();
            else if (_writes.Count < _stage._maxInFlight && !HasBeenPulled(_in)) TryPull(_in);
        }
    }
}
