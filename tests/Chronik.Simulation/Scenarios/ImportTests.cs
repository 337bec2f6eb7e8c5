using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.World;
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

    [Fact]
    public void The_store_takes_no_imported_marker_for_a_transaction()
    {
        Parameters run = Parameters.Calm(seed: 1).WithStore() with { HasImport = true, Duration = 3_000_000 };
        Simulation sim = new(run with { Store = run.Store! with { LosesAllAtOnce = false } });

        sim.Run();
        sim.Close();

        List<RemoteRange> stored = sim.Store!.Check.Of(sim.Topics.Of(Topics.Imported)[0]).EverNamed;
        Assert.NotEmpty(stored);
        Assert.DoesNotContain(stored, range => range.HasTransactions);
    }
}
