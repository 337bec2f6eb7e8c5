using Chronik.Simulation.World;
using Xunit;
using Xunit.Abstractions;

namespace Chronik.Simulation.Scenarios;

/// <summary>Default seeds, in which the features meet.</summary>
[Trait("Tier", "2")]
public sealed class WorldTests(ITestOutputHelper output)
{
    private const ulong Seeds = 40; // For one test, which must end long before it counts as hanging.
    private const ulong Tests = 3; // They take the seeds in turns. Each adds up to as many again, until the rare pairs have met.

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Default_seeds_pass_and_each_pair_of_features_meets(ulong first)
    {
        Meetings meetings = new();
        for (ulong done = 0; done < Seeds || (done < 2 * Seeds && meetings.Missing.Any()); done++)
        {
            ulong seed = first + (done * Tests);
            Outcome outcome = RunKind.Default.Run(seed, null, null);
            Assert.True(outcome.Failure is null, outcome.Describe(seed));
            meetings.Add(outcome.Used);
        }

        output.WriteLine($"{meetings}");
        Assert.Empty(meetings.Missing);
    }

    [Fact]
    public void A_default_seed_restores_only_the_records_that_the_disks_are_to_keep() =>
        RequireSeedWith(Feature.LocalParts, run => run.Store is { LocalBytes: >= 0 });

    [Fact]
    public void A_default_seed_cuts_records_after_a_restore_point() =>
        RequireSeedWith(Feature.PointCuts, run => run is { HasTransactions: true, Store.LosesAllAtOnce: true });

    [Fact]
    public void A_default_seed_joins_small_objects() =>
        RequireSeedWith(Feature.Joins, run => run.Store is { JoinedParts: <= 4, UploadMicros: < 1_000_000 });

    [Fact]
    public void A_default_seed_leaves_a_partition_out_of_a_restore_point() =>
        RequireSeedWith(Feature.PartialPoints, run => run.Store is { PointDelayMicros: <= 1_000_000, UploadMicros: < 3_000_000 });

    [Fact]
    public void A_default_seed_grows_from_one_node() => RequireSeedWith(Feature.Growth, run => run.Grows);

    [Fact]
    public void A_default_seed_carries_uncommitted_entries() => RequireSeedWith(Feature.CarriedEntries, run => run.WalFileBytes < 64 << 10);

    [Fact]
    public void A_default_seed_starts_with_a_saved_index() => RequireSeedWith(Feature.SavedIndex, run => run.HasKeys || run.HasVersions);

    [Fact]
    public void A_default_seed_has_no_memory_for_new_clients() => RequireSeedWith(Feature.ClientMemory, run => run.ShortageEvery > 0);

    [Fact]
    public void A_default_seed_has_no_memory_for_answers() => RequireSeedWith(Feature.AnswerMemory, run => run.HasDispatcher);

    [Fact]
    public void A_default_seed_loses_a_response_with_jobs() => RequireSeedWith(Feature.UnsentDeliveries, run => run.HasDispatcher);

    [Fact]
    public void A_default_seed_undoes_a_mistake() => RequireSeedWith(Feature.Undo, run => run.HasUndo);

    [Fact]
    public void A_default_seed_stops_an_import_after_a_restore() =>
        RequireSeedWith(Feature.StoppedImports, run => run is { HasImport: true, Store.LosesAllAtOnce: true });

    [Fact]
    public void A_default_seed_begins_a_copy_again() => RequireSeedWith(Feature.RestartedImports, run => run.CommandEvery > 0);

    [Fact]
    public void A_default_seed_takes_the_store_over() =>
        RequireSeedWith(Feature.StoreTakenOver, run => run is { HasStandby: true, Store.LosesAllAtOnce: false });

    [Fact]
    public void A_default_seed_waits_for_the_real_upload_interval() =>
        RequireSeedWith(Feature.Store, run => run.Store is { AwaitsInterval: true, LosesAllAtOnce: false, UploadMicros: >= 600_000_000 });

    [Fact]
    public void Asynchronous_production_code_runs_the_same_way_each_time()
    {
        Parameters run = RandomRun.Draw(1).WithSchedule().WithOperator().WithLimits() with { HasSchemas = true, HasVersions = true };

        Outcome first = Runner.Run(run);

        Assert.Superset(new HashSet<Feature> { Feature.Schedule, Feature.Schemas, Feature.Versions }, first.Used);
        Assert.Equal(first.Fingerprint, Runner.Run(run).Fingerprint);
    }

    private static void RequireSeedWith(Feature feature, Func<Parameters, bool> mayHaveIt)
    {
        foreach (Parameters run in Enumerable.Sequence(1UL, 2_000UL, 1UL).Select(WorldRun.Draw).Where(mayHaveIt).Take(40))
        {
            Outcome outcome = Runner.Run(run);
            Assert.True(outcome.Failure is null, outcome.Describe(run.Seed));
            if (outcome.Used.Contains(feature)) return;
        }

        Assert.Fail($"no seed has {feature}");
    }
}
