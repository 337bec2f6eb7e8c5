using Chronik.ObjectStore;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation.Store;

internal sealed class SimulatedStore(Simulation sim, Bucket bucket, RestorePlan? plan)
{
    public Bucket Bucket => bucket;

    public StoreChecker Check { get; } = new(sim, bucket, plan);

    public OperatorBackup Backup { get; } = new(sim, new SimRandom(sim.Parameters.Seed ^ 0xBAC));

    /// <summary>No request is answered before this time.</summary>
    public long AwayUntil { get; set; }

    /// <summary>True when all requests are answered from now on.</summary>
    public bool IsCalm { get; set; }

    /// <summary>Requests that were sent before this time never arrive.</summary>
    public long DropsBefore { get; set; }
}
