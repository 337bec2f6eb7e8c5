using Chronik.ObjectStore;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation.Store;

internal sealed class SimulatedStore(Simulation sim, Bucket bucket, RestorePlan? plan)
{
    public Bucket Bucket => bucket;

    public StoreChecker Check { get; } = new(sim, bucket, plan);

    /// <summary>True while no request is answered.</summary>
    public bool IsAway { get; set; }

    /// <summary>True when all requests are answered from now on.</summary>
    public bool IsCalm { get; set; }
}
