using Akka.Actor;
using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.ObjectStore.Testing;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>A restored partition needs no more disk than the lost one did.</summary>
public sealed class RestoredDiskTests
{
    private readonly MemoryStore _store = new();

    private ObjectStoreOptions Options => Quick(_store) with { UploadInterval = TimeSpan.FromDays(1) };

    [Theory]
    [InlineData("retention.bytes")]
    [InlineData("local.retention.bytes")]
    public async Task Records_beyond_the_retention_stay_in_the_store_also_after_a_gap(string retention)
    {
        await LoseWithGapAsync(new KeyValuePair<string, string?>(retention, "1"));
        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Partition restored = await ServedAsync(fresh);

        Assert.Equal((0, 4), (restored.View.LogStartOffset.Value, restored.View.LocalStartOffset.Value));
        Assert.Equal(["0", "2", "3", "4"], await AllValuesAsync(fresh, restored));
    }

    [Fact]
    public async Task The_local_retention_passes_a_gap_that_a_restore_has_left()
    {
        await LoseWithGapAsync();
        await using NodeFixture fresh = await RestoreFromAsync(_store);
        Partition restored = await ServedAsync(fresh);
        await fresh.AppendAsync(restored, "new");
        await BackUpAsync(fresh);

        await ConfigureAsync(fresh, ("local.retention.ms", "0"));

        await Eventually.TrueAsync(() =>
        {
            restored.Replica.Tell(ApplyRetention.Instance, ActorRefs.NoSender);
            return restored.View.LocalStartOffset.Value > 2;
        });
        Assert.Equal(["0", "2", "3", "4", "new"], await AllValuesAsync(fresh, restored));
    }

    [Fact]
    public async Task A_dry_run_says_how_much_disk_is_needed_and_warns_if_that_is_not_free()
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store))) await FillAsync(old, records: 10);
        await using NodeFixture fresh = await NodeFixture.StartAsync(new() { Free = (1 << 30) + 5_000 }, objectStore: Options);

        RestoreResult result = await fresh.Node.Restore.RestoreAsync(new RestoreRequest(IsDry: true));

        Assert.InRange(result.BytesPerBroker, 10_000, 12_000);
        Assert.Contains(result.Notes, note => note.StartsWith("The records may not fit", StringComparison.Ordinal));
    }

    /// <summary>Five objects with a record each, of which the second is lost.</summary>
    private async Task LoseWithGapAsync(params KeyValuePair<string, string?>[] configs)
    {
        string lost;
        await using (NodeFixture old = await StartWithAsync(Options))
        {
            Partition orders = await old.CreateAsync("orders", 1, [Copied, .. configs]);
            await CopyOneByOneAsync(old, orders, 5);
            lost = RangeKeys(_store, orders)[1];
        }

        _store.Delete([lost], default);
    }
}
