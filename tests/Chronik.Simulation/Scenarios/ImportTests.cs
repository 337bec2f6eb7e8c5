using Chronik.Replication;
using Xunit;

namespace Chronik.Simulation.Scenarios;

[Trait("Tier", "2")]
public sealed class ImportTests
{
    [Fact]
    public void A_batch_at_another_offset_than_in_the_source_is_found()
    {
        Plant plant = Plant.Find(nameof(ReplicaFault.AppendAnywhere))!;
        Assert.Contains("where the source has", plant.Search(RunKind.Import, first: 1, seeds: 20)?.Failure.Message);
    }
}
