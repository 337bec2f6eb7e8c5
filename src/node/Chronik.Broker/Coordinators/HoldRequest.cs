using Akka.Event;
using Chronik.Model;
using Chronik.Transactions;

namespace Chronik.Broker.Coordinators;

/// <summary>
/// To a transaction coordinator on this node: begin or end a hold, which delays commits while a restore point is taken. There is no answer:
/// the sender reads the result from the shared <see cref="CommitHold"/>.
/// </summary>
/// <param name="Epoch">A coordinator of another epoch ignores the request, because it does not decide this epoch's commits.</param>
internal sealed record HoldRequest(CommitHold Hold, LeaderEpoch Epoch, bool IsRelease = false) : IDeadLetterSuppression
{
    public void ApplyTo(TransactionCoordinator coordinator, LeaderEpoch epoch)
    {
        if (epoch != Epoch) return;
        if (IsRelease) coordinator.ReleaseCommits(Hold);
        else coordinator.HoldCommits(Hold);
    }
}
