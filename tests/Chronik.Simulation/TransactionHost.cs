using Chronik.Broker.Coordinators;
using Chronik.Protocol;
using Chronik.Replication;
using Chronik.Transactions;

namespace Chronik.Simulation;

/// <summary>Runs the coordinator of transactions.</summary>
internal sealed class TransactionHost : CoordinatorHost
{
    private readonly TransactionCoordinator _core;

    public TransactionHost(ReplicaHost replica)
        : base(replica)
    {
        TransactionLimits limits = new() { Memory = replica.Node.TransactionMemory, PlantedFault = Sim.Plant.Transactions };
        _core = new TransactionCoordinator(limits, () => NowMs);
        ReadLog((key, value, offset) => _core.Load(key, value, offset));
        Step(_core.Loaded);
    }

    public override void Ask(IRequestMessage request, short version, Action<IResponseMessage> answered) =>
        Step(() => _core.Ask(Await(answered), request, version));

    public void Tell(HoldRequest request) => Later(0, () => Step(() => request.ApplyTo(_core, Epoch)));

    protected override void Settle(long write, AppendResult result) => Step(() => _core.Settle(write, result.Error, result.BaseOffset));

    private void Step(Action input)
    {
        TransactionEffects effects = _core.Effects;
        effects.Clear();
        input();
        CoordinatorWrite[] writes = [.. effects.Writes];
        TransactionMarker[] markers = [.. effects.Markers];
        (bool needsProducerIds, long? wakeAt) = (effects.NeedsProducerIds, effects.WakeAtMs);
        Answer([.. effects.Replies]);
        foreach (CoordinatorWrite write in writes) Append(write.Id, write.Records[0]);
        foreach (TransactionMarker marker in markers)
            Sim.Transactions!.Send(marker, Epoch, (at, error) => Later(0, () =>
                Step(() => _core.Marked(marker.TransactionalId, marker.Decision, at, error))));
        if (needsProducerIds) Later(1_000, () => Step(() => _core.AddProducerIds(Sim.Transactions!.NextProducerId(), 1)));
        if (wakeAt is { } wake) Later(Math.Max(0, wake - NowMs) * 1000, () => Step(_core.Tick));
    }
}
