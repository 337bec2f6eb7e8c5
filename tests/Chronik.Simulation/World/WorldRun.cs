using Chronik.Simulation.Store;

namespace Chronik.Simulation.World;

/// <summary>Draws the default run: the cluster and the faults of <see cref="RandomRun"/>, with any set of features.</summary>
internal static class WorldRun
{
    private static readonly Func<Parameters, Parameters>[] Additions =
    [
        run => run.WithTransactions(),
        run => run.WithCompaction(),
        run => run.WithStore(),
        run => run.WithStandby(),
        run => run with { HasShares = true },
        run => run.WithMembers(),
        run => run with { HasAcls = true },
        run => run with { HasSchemas = true },
        run => run with { HasKeys = true },
        run => run with { HasVersions = true },
        run => run.WithSchedule(),
        run => run.WithLetters(),
        run => run.WithOperator(),
        run => run.WithLimits(),
        run => run with { ClockStepEvery = 3_000_000 },
        run => run with { VoterSurvives = run.HasStandby },
        run => run with { TimeoutFactorMax = 2 },
        run => run with { HasVersions = true, Erases = true },
        run => run is { HasStandby: false, Store: null, OperatorEvery: 0 } ? run.WithGrowth() : run,
        run => run with { HasImport = true },
        run => run with { HasLastingIllness = true },
    ];

    public static Parameters Draw(ulong seed)
    {
        SimRandom random = new(seed ^ 0x3071D);
        double density = 0.1 + (0.7 * random.Unit()); // Some runs have few features, so that none hides the faults of another.
        Parameters plain = RandomRun.Draw(seed);
        plain = plain with { Duration = Math.Min(plain.Duration, (long)(6_000_000 / density)) }; // Many features cost much time.
        Parameters drawn = Additions.Aggregate(plain, (run, add) => random.Chance(density) ? add(run) : run);
        drawn = drawn with { HasOrder = drawn.HasShares && seed % 2 == 1 };
        drawn = drawn with { HasDispatcher = drawn is { HasShares: true, ShortageEvery: > 0, Store: null } }; // It reads no store.
        if (drawn is { HasShares: true, Store: null, HasImport: false, HasStandby: false } && seed % 3 == 0)
            drawn = drawn.WithDefaultRetention();
        return drawn is { Store: { LocalBytes: >= 0 } store, HasStandby: false } && random.Chance(0.6) ? WithLongCopy(drawn, store) : drawn;
    }

    /// <summary>
    /// A restore leaves records in the store only if that has several objects, and more than the disks are to keep. Compaction and a key
    /// index forbid a local retention.
    /// </summary>
    private static Parameters WithLongCopy(Parameters run, StoreParameters store) => run with
    {
        CompactEvery = 0,
        HasKeys = false,
        DeleteEvery = 0,
        RetentionBytes = 16 * run.RetentionBytes,
        Store = store with { LocalBytes = store.LocalBytes / 32, RangeBytes = Math.Min(store.RangeBytes, 2_000), LosesAllAtOnce = true },
    };
}
